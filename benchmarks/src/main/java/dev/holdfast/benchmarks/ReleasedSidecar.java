package dev.holdfast.benchmarks;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** The sidecar of a released version, with the Java options of its own image. */
record ReleasedSidecar(String commit, Path home) implements Contestant {
    private static final Duration LEASE = Duration.ofSeconds(30);

    @Override
    public String name() {
        return "the sidecar of " + commit;
    }

    private Path folder() {
        return home.resolve("target/released/" + commit).toAbsolutePath();
    }

    @Override
    public void prepare(Testbed testbed) throws Exception {
        var built = Executables.shell(home, "../e2e/released " + commit).strip();
        Executables.shell(Files.createDirectories(folder()), """
                tar -xf '%s/sidecar.tar'
                for layer in *.tar.gz; do tar -xf $layer app/sidecar.jar 2>/dev/null || true; done
                test -f app/sidecar.jar""".formatted(built));
    }

    @Override
    public PairLoop pairs(Testbed testbed) throws Exception {
        var options = Executables.shell(home, "git show " + commit + ":sidecar/src/image/java.args");
        var jar = folder().resolve("app/sidecar.jar").toString();
        return new HttpPairs(MeasuredSidecar.start(testbed, commit, LEASE, options, jar));
    }
}
