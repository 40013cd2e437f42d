package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A release starts only if Go can fetch its modules. */
class ReleaseTagsTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # required  | tags                                            | error
            v1.2.3      | {,clients/go/,clients/controller-runtime/}v1.2.3 |
            v1.2.3      | {,clients/go/}v1.2.3                            | tag clients/controller-runtime/v1.2.3
            v1.2.3      | {,clients/controller-runtime/}v1.2.3            | tag clients/go/v1.2.3
            v1.2.3-rc.1 | {,clients/go/,clients/controller-runtime/}v1.2.3 | clients/go@v1.2.3
            """)
    void eachModuleNeedsATagAndTheAdapterMustRequireThatVersion(
            String required, String tags, String error, @TempDir Path folder) {
        CommandResult check = CommandLine.bash(folder, """
                tar -c -C '%s' .github/release pom.xml clients/controller-runtime/go.mod | tar -x
                sed -i.old 's|clients/go v.*|clients/go %s|' clients/controller-runtime/go.mod
                git init -q
                git add .
                git -c user.name=test -c user.email=test@example.com commit -qm test
                for tag in %s; do git tag $tag; done
                .github/release check-tags 1.2.3 2>&1
                """.formatted(Project.ROOT, required, tags))
                .run();

        assertThat(check.succeeded()).as(check.output()).isEqualTo(error == null);
        if (error != null) {
            assertThat(check.output()).contains(error);
        }
    }
}
