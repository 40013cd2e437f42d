package dev.holdfast.operator.certificates;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import dev.holdfast.kit.Executables;
import java.nio.file.Files;
import java.nio.file.Path;

/** A CA generated with openssl, as a user would, with the contents of {@code ca.crt} and {@code ca.key}. */
public record OpensslAuthority(String certificate, String key) {

    public static final String EC_KEY_COMMAND = "ecparam -name prime256v1 -genkey";

    /**
     * Runs openssl. The CA is valid for ten years.
     *
     * @param keyCommand writes a key to the standard output
     * @param options of {@code openssl req -x509}
     */
    public static OpensslAuthority create(Path scratch, String keyCommand, String options) throws Exception {
        String key = openssl(scratch, keyCommand);
        Files.writeString(scratch.resolve("ca.key"), key);
        return new OpensslAuthority(
                openssl(scratch, "req -x509 -key ca.key -subj /CN=redis -days 3650 " + options), key);
    }

    static String openssl(Path scratch, String arguments) throws Exception {
        assumeTrue(Executables.has("openssl"), "install openssl to run this test");
        Path errors = scratch.resolve("errors");
        CommandResult result = CommandLine.of(("openssl " + arguments).strip().split(" ", -1))
                .in(scratch)
                .redirectErrors(ProcessBuilder.Redirect.to(errors.toFile()))
                .run();
        assertThat(result.code()).as(Files.readString(errors)).isZero();
        return result.output();
    }
}
