package dev.holdfast.operator.certificates;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.opentest4j.TestAbortedException;

/** A CA as a user makes it, with the texts of {@code ca.crt} and {@code ca.key}. */
public record OpensslAuthority(String certificate, String key) {

    public static final String EC = "ecparam -name prime256v1 -genkey";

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
        Path errors = scratch.resolve("errors");
        Process process;
        try {
            process = new ProcessBuilder(("openssl " + arguments).strip().split(" ", -1))
                    .directory(scratch.toFile())
                    .redirectError(errors.toFile())
                    .start();
        } catch (IOException e) {
            throw new TestAbortedException("install openssl to run this test", e);
        }
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        int status = process.waitFor();
        assertThat(status).as(Files.readString(errors)).isZero();
        return output;
    }
}
