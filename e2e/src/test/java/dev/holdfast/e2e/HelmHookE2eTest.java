package dev.holdfast.e2e;

import static dev.holdfast.e2e.Site.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.kit.Executables;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/** Runs the manual's recipe for a Helm hook that needs a lock of its own chart. */
@OnCluster
@Tag("slice-traffic")
@EnabledIf(value = "hasHelm", disabledReason = "needs helm on the PATH")
class HelmHookE2eTest {

    /** Fails unless its pod holds the lock, and lasts long enough for the lock's history. */
    private static final String MIGRATION = "[sh, -c, 'sleep 2; curl -sf $HOLDFAST_URL/v1/locks/schema/held']";

    private final Installation installation;
    private final Kube kube;

    HelmHookE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("hook");
    }

    static boolean hasHelm() {
        return Executables.has("helm");
    }

    @AfterEach
    void end() {
        kube.deleteNamespaceAsync();
    }

    @Test
    void hooksOfInstallAndUpgradeHoldOneLockThatOutlastsTheRelease(@TempDir Path folder) throws IOException {
        installation.install();
        var recipe = ManualSection.of("run.md", "Use a lock in a Helm hook");
        var shell = UserShell.in(folder, installation, kube);
        shell.write("chart/Chart.yaml", "{apiVersion: v2, name: app, version: 1.0.0}");
        shell.write("chart/values.yaml", "image: " + Images.app());
        shell.write(
                "chart/templates/hooks.yaml", recipe.blocks("yaml").getFirst().replace("[./migrate]", MIGRATION));

        shell.run("helm install app ./chart --wait --timeout 3m");
        awaitHolders(1);
        String uid = lock().at("/metadata/uid").asText();

        shell.run("helm upgrade app ./chart --wait --timeout 3m");
        assertThat(lock().at("/metadata/uid").asText()).as("after the upgrade").isEqualTo(uid);
        awaitHolders(2);

        shell.run("helm uninstall app --wait");
        assertThat(lock().at("/metadata/uid").asText())
                .as("after the uninstall")
                .isEqualTo(uid);

        shell.run(recipe.blocks("sh").getFirst());
        eventually("an empty namespace").until(() -> shell.run("kubectl get dlock,jobs,pods -o name"), String::isBlank);
    }

    private void awaitHolders(int count) {
        eventually("the hooks' pods in the lock's history")
                .untilAsserted(() -> assertThat(lock().at("/status/history").findValuesAsText("pod").stream()
                                .distinct())
                        .hasSize(count));
    }

    private JsonNode lock() {
        return kube.resource("holdfast.dev/v1alpha1", "DistributedLock", "schema");
    }
}
