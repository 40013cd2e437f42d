package dev.holdfast.e2e;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.nio.file.Path;
import java.time.Instant;

/**
 * Saves the logs that the operator and the sidecars wrote during an incident, so that a long gap in the work can be
 * diagnosed.
 */
final class CampaignLogs {

    private static final Path FOLDER = Project.ROOT.resolve("e2e/target/campaign/logs");

    private CampaignLogs() {}

    static void save(Site site, String event, Instant since) {
        if (Executables.has("kubectl")) {
            // After a restart, the beginning of the event is in the log of the previous container.
            String script = """
                    mkdir -p '%1$s' && cd '%1$s' && export KUBECONFIG='%2$s'
                    logs() {
                        for previous in true false; do
                            kubectl logs "$@" --previous=$previous --tail=-1 --since-time=%3$s --prefix --ignore-errors
                        done
                    }
                    kubectl get pods --all-namespaces --output=wide >pods.txt
                    logs --namespace=%4$s --selector=app.kubernetes.io/component=operator &>operator.log
                    logs --namespace=%5$s --selector=holdfast.dev/inject --container=holdfast &>sidecars.log
                    """.formatted(
                            FOLDER.resolve(event + "-" + since.getEpochSecond()),
                            site.kubectl("").kubeconfig(),
                            since,
                            Installation.OPERATOR_NAMESPACE,
                            site.kube().namespace());
            CommandLine.bash(Project.ROOT, script).run();
        }
    }
}
