package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.sidecar.faults.SidecarProcess;
import io.vertx.core.json.JsonObject;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Adds the scenarios for a released sidecar that can replace today's in a running pod. */
abstract class RollbackContract extends ClientContract implements SeveralHoldersContract {
    /** Each sidecar is killed, and the next one finds its saved leases. */
    @Test
    void termOfAWorkerOutlastsARollbackAndAnUpgrade(@TempDir Path state) throws Exception {
        List<Long> tokens = new ArrayList<>();
        NodeSet set = bed.nodes.set();
        Map<String, String> environment = Map.of("HOLDFAST_STATE", state.toString());
        for (List<String> version : List.of(List.<String>of(), options, List.<String>of())) {
            try (var sidecar = new SidecarProcess("c", "saved", LONG_TIMEOUT, set, set.nodes(), environment, version);
                    HttpClient client = HttpClient.newHttpClient()) {
                HttpRequest poll = HttpRequest.newBuilder(URI.create(sidecar.baseUrl() + "/v1/locks/saved/held"))
                        .header("Holdfast-Worker", "only")
                        .build();
                String response = Awaitility.await()
                        .atMost(LONG_TIMEOUT)
                        .ignoreExceptions()
                        .until(() -> client.send(poll, BodyHandlers.ofString()), it -> it.statusCode() == 200)
                        .body();
                tokens.add(new JsonObject(response).getLong("fencingToken"));
            }
        }
        assertThat(tokens).containsOnly(tokens.getFirst());
    }
}
