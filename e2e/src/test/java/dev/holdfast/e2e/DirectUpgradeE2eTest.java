package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.e2e.Leaders.Leader;
import dev.holdfast.kit.CommandResult;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/** Upgrades an installation of format 6 to this build, which skips the last release. */
@OnCluster
@EnabledIf(value = "dev.holdfast.e2e.UpgradesE2eTest#hasHelm", disabledReason = "needs helm on the PATH")
@Order(Order.DEFAULT + 3)
@Tag("slice-upgrades")
class DirectUpgradeE2eTest {

    private final Installation installation;
    private final HelmProgram helm;

    DirectUpgradeE2eTest(Installation installation) {
        this.installation = installation;
        this.helm = new HelmProgram(installation);
    }

    @Test
    void upgradeIsRefusedUntilTheWorkloadsAreStopped(@TempDir Path scratch) throws IOException {
        Version older = Version.released("822b3278", scratch);
        Version newer = Version.ofThisBuild();
        installation.removeEverything();
        older.loadInto(installation);
        newer.loadInto(installation);
        Kube kube = installation.namespace("direct-upgrade");
        try (Kube operator = installation.operator()) {
            helm.install(older).orThrow();
            kube.apply("""
                    apiVersion: holdfast.dev/v1alpha1
                    kind: DistributedLock
                    metadata: {name: payments}
                    spec: {exposure: {service: {ports: [{port: 80}]}}}
                    """);
            new RedisPods(operator, "cluster").awaitHealthy();
            Workers workers = new Workers(NodeShell.start(kube, Images.app()), "payments");
            workers.apply(2);
            Leader holder = workers.holder();
            List<String> installed = installedState(operator);

            CommandResult refused = helm.install(newer);

            assertThat(refused.succeeded()).isFalse();
            assertThat(refused.output()).contains("first upgrade to c9a72772", "or stop all pods that use locks");
            assertThat(installedState(operator)).isEqualTo(installed);
            assertThat(workers.holder()).isEqualTo(holder);

            workers.apply(0);
            Site.eventually("no pod").until(() -> kube.pods("app", "payments").isEmpty());
            helm.install(newer).orThrow();
            helm.awaitOperator(newer);
            workers.apply(2);

            Leader next = workers.holder();
            assertThat(next.token()).isGreaterThan(holder.token());
            assertThat(workers.pods()).allMatch(newer.runsIn());
            workers.awaitHolderPublished(next);
        } finally {
            helm.uninstall();
            kube.deleteNamespaceAsync();
        }
    }

    /** Returns Helm's history, and the specs of the operator's Deployment and of the locks' CRD. */
    private List<String> installedState(Kube operator) {
        return List.of(
                helm.run("history", "holdfast").orThrow(),
                operator.resource("apps/v1", "Deployment", "holdfast-operator")
                        .required("spec")
                        .toString(),
                operator.client()
                        .apiextensions()
                        .v1()
                        .customResourceDefinitions()
                        .withName("distributedlocks.holdfast.dev")
                        .require()
                        .getSpec()
                        .toString());
    }
}
