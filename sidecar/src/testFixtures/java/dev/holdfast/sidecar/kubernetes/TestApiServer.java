package dev.holdfast.sidecar.kubernetes;

import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Map;

/** A real API server with etcd, but without controllers and kubelet. All tests of a JVM share it. */
public final class TestApiServer {

    private final KubernetesClient client;
    private final Config config;

    private TestApiServer() {
        try {
            ApiServerProcess server = new ApiServerProcess(Map.of());
            Runtime.getRuntime().addShutdownHook(new Thread(server::close));
            config = Config.fromKubeconfig(server.kubeconfig());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        client = new KubernetesClientBuilder().withConfig(config).build();
    }

    /** The server of this JVM. The first call starts it. */
    public static TestApiServer running() {
        return LazyHolder.SERVER;
    }

    /** A client with all rights. */
    public KubernetesClient client() {
        return client;
    }

    public String host() {
        return URI.create(config.getMasterUrl()).getHost();
    }

    public int port() {
        return URI.create(config.getMasterUrl()).getPort();
    }

    /** The certificate authority, as PEM. */
    public String caCertificate() throws IOException {
        return config.getCaCertData() == null
                ? Files.readString(Path.of(config.getCaCertFile()))
                : new String(Base64.getDecoder().decode(config.getCaCertData()), StandardCharsets.US_ASCII);
    }

    private static final class LazyHolder {
        static final TestApiServer SERVER = new TestApiServer();
    }
}
