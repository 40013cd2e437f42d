package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.client.Holdfast;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Installs each client outside the checkout, and runs its programs of examples/from-your-language on a real sidecar. */
@Tag("slice-client-installs")
@Timeout(300)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class InstallTest {
    private static final String MODULE = "github.com/holdfast-dev/holdfast/clients/go";
    private static final String GO_BUILD = "; go build keyed.go; go build worker.go";
    private static final String PIP = "python3 -m venv venv; venv/bin/pip install -q ";
    private static final String NPM = "echo {} >package.json; npm install --no-audit --no-fund ";

    private Path folder;
    private RedisCluster nodes;
    private SidecarProcess sidecar;

    /** The repository has the files of the checkout, also those that are not committed. */
    @BeforeAll
    void build(@TempDir Path scratch) throws Exception {
        folder = scratch;
        CommandLine.bash(folder, """
                git init -q -b main repository
                (cd '%s/..' && git ls-files -co --exclude-standard LICENSE package.json .gitignore .ci clients/{go,python,node,package} examples/from-your-language | tar -c -T -) | tar -x -C repository
                git -C repository add .
                git -C repository -c user.name=test -c user.email=test@example.com commit -qm test
                repository/clients/package release
                git clone -q repository holdfast
                """.formatted(Driver.CLIENTS_FOLDER)).output();
        nodes = new RedisCluster(3, LONG_TIMEOUT);
        sidecar = new SidecarProcess(
                "pod",
                "reports",
                Duration.ofSeconds(10),
                nodes.set(),
                nodes.set().nodes(),
                Map.of(),
                List.of());
    }

    @AfterAll
    void stop() {
        sidecar.close();
        nodes.close();
    }

    static Stream<Arguments> ways() throws Exception {
        String jar = Path.of(Holdfast.class
                        .getProtectionDomain()
                        .getCodeSource()
                        .getLocation()
                        .toURI())
                .toString();
        return Stream.of(
                Arguments.of("go mod init app; " + firstCommand("go") + GO_BUILD, "./$name"),
                Arguments.of(
                        "python3 -m venv venv; . venv/bin/activate; " + firstCommand("python"),
                        "venv/bin/python $name.py"),
                Arguments.of(
                        "echo {} >package.json; export npm_config_ignore_scripts=true npm_config_audit=false; "
                                + firstCommand("node"),
                        "node $name.mjs"),
                Arguments.of(
                        "tar -xf ../release/holdfast-go-*; go mod init app; go mod edit -replace " + MODULE
                                + "=./holdfast-go -require " + MODULE + "@v0.0.0" + GO_BUILD,
                        "./$name"),
                Arguments.of(
                        "export GIT_CONFIG_GLOBAL=$PWD/gitconfig GOPRIVATE=github.com GOMODCACHE=$PWD/modules GOFLAGS=-modcacherw; git config --global url.$git.insteadOf https://github.com/holdfast-dev/holdfast; go mod init app; go get "
                                + MODULE + "@main" + GO_BUILD,
                        "./$name"),
                Arguments.of(
                        PIP + "../release/holdfast_client-*.whl; test -f venv/lib/*/site-packages/holdfast/py.typed",
                        "venv/bin/python $name.py"),
                Arguments.of(PIP + "git+$git#subdirectory=clients/python", "venv/bin/python $name.py"),
                Arguments.of(
                        NPM
                                + "../release/npm-holdfast-client-*.tgz; test -f node_modules/@holdfast-dev/client/dist/cjs/index.d.ts",
                        "node $name.mjs"),
                Arguments.of(NPM + "git+$git; node -e 'require(\"@holdfast-dev/client/testing\")'", "node $name.mjs"),
                Arguments.of(NPM + "../repository/clients/node", "node $name.mjs"),
                Arguments.of(
                        "cp -r ../repository/examples/from-your-language/dotnet .; TMPDIR=$PWD dotnet build dotnet -o out --disable-build-servers",
                        "env TMPDIR=$PWD dotnet out/Example.dll"),
                Arguments.of(
                        "true", "'" + System.getProperty("java.home") + "/bin/java' -cp '" + jar + "' ${name^}.java"));
    }

    private static String firstCommand(String client) throws IOException {
        return Files.readAllLines(Driver.CLIENTS_FOLDER.resolve(client + "/README.md")).stream()
                .filter(line -> line.startsWith("    "))
                .findFirst()
                .orElseThrow();
    }

    @ParameterizedTest
    @MethodSource("ways")
    void examplesRunOnTheInstalledClient(String install, String run) throws Exception {
        Path project = Files.createTempDirectory(folder, "project");
        CommandLine.bash(
                        project,
                        "export CGO_ENABLED=0; git=file://" + folder
                                + "/repository; cp ../repository/examples/from-your-language/*{eyed,orker}.* .; "
                                + install)
                .output();
        String start = "export HOLDFAST_URL=" + sidecar.baseUrl() + "; name=%s; exec " + run;

        assertThat(CommandLine.bash(project, start.formatted("keyed") + " order-7")
                        .output()
                        .strip())
                .matches("orders/order-7 with token \\d+");

        Process worker = new ProcessBuilder("bash", "-c", start.formatted("worker"))
                .directory(project.toFile())
                .start();
        try {
            String first = worker.inputReader(UTF_8).readLine();
            assertThat(first).matches("report with token \\d+");
            sidecar.resign("1ms");
            // A worker that ignored the hand-over would print the old token for five seconds or more.
            assertThat(worker.inputReader(UTF_8)
                            .lines()
                            .limit(3)
                            .filter(line -> !line.equals(first))
                            .findFirst())
                    .isPresent();
        } finally {
            worker.destroyForcibly().waitFor();
        }
    }
}
