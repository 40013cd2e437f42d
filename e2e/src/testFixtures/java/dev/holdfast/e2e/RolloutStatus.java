package dev.holdfast.e2e;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.kit.CommandResult;
import dev.holdfast.kit.Kubectl;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;

/** Waits for a rollout, like {@code kubectl rollout status}. Without kubectl, this checks the same condition. */
record RolloutStatus(Kube kube, Optional<Kubectl> kubectl) {

    static RolloutStatus of(Kube kube, Path kubeconfig) {
        return new RolloutStatus(kube, Kubectl.find(kubeconfig, kube.namespace()));
    }

    /** Returns the name of the check, for the output of the tests. */
    String checkName() {
        return kubectl.map(it -> "kubectl rollout status").orElse("the condition of kubectl rollout status");
    }

    /** Waits for a rollout, and returns whether it has completed. */
    CommandResult of(String deployment, Duration atMost) {
        return kubectl.map(it -> it.run(
                        "rollout", "status", "deployment/" + deployment, "--timeout=" + atMost.toSeconds() + "s"))
                .orElseGet(() -> byCondition(deployment, atMost));
    }

    private CommandResult byCondition(String deployment, Duration atMost) {
        try {
            Awaitility.await().atMost(atMost).until(() -> hasEnded(kube.resource("apps/v1", "Deployment", deployment)));
            return new CommandResult(0, "successfully rolled out");
        } catch (ConditionTimeoutException _) {
            return new CommandResult(1, "timed out waiting for the condition");
        }
    }

    private static boolean hasEnded(JsonNode deployment) {
        JsonNode status = deployment.path("status");
        int updated = status.path("updatedReplicas").asInt();
        return deployment.at("/metadata/generation").asLong()
                        <= status.path("observedGeneration").asLong()
                && updated == deployment.at("/spec/replicas").asInt()
                && updated == status.path("replicas").asInt()
                && updated == status.path("availableReplicas").asInt();
    }
}
