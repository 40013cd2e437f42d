package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Argo CD, Flux or kubectl take over an installation from Helm, which applies on the server side since version 4. */
@ExtendWith(RealApiServer.class)
@Tag("thorough")
class ChartApplyTest {

    /** The API server drops an empty or zero value from a manifest, and then takes it for a change in each apply. */
    @Test
    void serverSideApplyOfTheSameValuesHasNoConflict(@TempDir Path folder) throws Exception {
        String chart = Files.writeString(folder.resolve("chart.yaml"), Chart.text(Map.of()))
                .toString();
        // The shared server has the CRDs already.
        try (ApiServer server = RealApiServer.startSecondServer()) {
            server.kubectl("delete", "customresourcedefinitions", "--all");
            server.kubectl("create", "namespace", Chart.NAMESPACE);
            server.kubectl("apply", "--server-side", "--field-manager=helm", "--filename", chart);

            String applied = server.kubectl("apply", "--server-side", "--dry-run=server", "--filename", chart);

            assertThat(applied).contains("distributedlocks.holdfast.dev serverside-applied", "deployment.apps/");
        }
    }
}
