package dev.holdfast.benchmarks;

import dev.holdfast.contract.SidecarFiles;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.RedisLauncher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Gives the test bed's Redis nodes a second port with TLS, for one sidecar at a time. */
final class RedisTls {

    private RedisTls() {}

    /**
     * Installs a new certificate with the operator's kind of key, which the sidecar with this configuration folder
     * trusts. Returns the ports with TLS.
     */
    static List<Integer> enable(List<Integer> ports, Path sidecarFolder) throws IOException {
        var folder = Files.createDirectories(sidecarFolder.resolve(SidecarFiles.credentials("benchmarks")));
        var certificate = folder.resolve(SidecarFiles.NODE_AUTHORITY).toString();
        var key = folder.resolve("tls.key").toString();
        CommandLine.of("openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256")
                .with("-subj", "/CN=benchmark", "-addext", "subjectAltName=IP:127.0.0.1")
                .with("-out", certificate, "-keyout", key)
                .output();
        for (int port : ports) {
            var response = RedisLauncher.command(
                    port,
                    "CONFIG SET tls-auth-clients no tls-cert-file \"%s\" tls-key-file \"%s\" tls-port %d"
                            .formatted(certificate, key, port + 1));
            if (!response.equals("+OK")) {
                throw new IOException("this row needs Redis 7 or Valkey with TLS; set --redis-server: " + response);
            }
        }
        return ports.stream().map(port -> port + 1).toList();
    }
}
