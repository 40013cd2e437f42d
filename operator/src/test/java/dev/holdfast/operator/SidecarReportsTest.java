package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.ConditionMessage;
import dev.holdfast.contract.LockFile;
import dev.holdfast.operator.api.Json;
import io.fabric8.kubernetes.api.model.Condition;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The operator acts on what a lock's sidecars report: stuck keys, earlier settings and hand-overs. */
@ExtendWith(RealApiServer.class)
@Tag("thorough")
class SidecarReportsTest {

    private static final String LOCK = "orders";
    private static final String NUDGE = "nudge.holdfast.dev/orders";

    private TestNamespace namespace;
    private TestPods pods;
    private TestReconcileLoops loops;

    @BeforeEach
    void start(ApiServer server) {
        namespace = TestNamespace.create(server.client());
        pods = namespace.pods();
        loops = TestReconcileLoops.start(server, namespace);
        namespace.createNodeSet("default", "{maxLeaseDuration: 5s}");
        namespace.bringUpNodes();
    }

    @AfterEach
    void stop() {
        loops.close();
    }

    @Test
    void theKubeletIsRemindedThreeTimesOfAHandOverRequestThatTheHolderHasNotAnswered() {
        String request = "resign.holdfast.dev/orders";
        namespace.createLock(LOCK, "{leaseDuration: 5s}");
        namespace.awaitLock(LOCK, "Ready", "Ready");
        pods.create("holder", "10.1.1.1", LOCK);
        pods.create("standby", "10.1.1.2", LOCK);
        pods.reportHeld("holder", LOCK, 100);
        pods.reportCampaigning("standby", LOCK);

        pods.annotate("standby", request, "100 holder");
        pods.annotate("holder", request, "100 standby");

        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(
                        () -> assertThat(pods.annotation("holder", NUDGE)).startsWith("1/100 3 "));

        // A changed setting has its own attempts.
        namespace.createLock(LOCK, "{leaseDuration: 4s}");
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(
                        () -> assertThat(pods.annotation("holder", NUDGE)).startsWith("2/100 3 "));
        String last = pods.annotation("holder", NUDGE);

        // Neither a request for another term, nor one whose hand-over has begun, needs a reminder.
        pods.reportHeld("holder", LOCK, 200);
        namespace.awaitHolder(LOCK, "holder:200");
        pods.report("holder", LOCK, "Held", "handing over, holds it");
        pods.annotate("holder", request, "200 standby");
        await().during(Duration.ofSeconds(2))
                .atMost(AWAIT_TIMEOUT)
                .untilAsserted(
                        () -> assertThat(pods.annotation("holder", NUDGE)).isEqualTo(last));
        assertThat(pods.annotation("standby", NUDGE)).isEmpty();
        namespace.awaitHolder(LOCK, "holder:200");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            mode: Mutex             | OnDemand
            mode: Leader            | Campaigning
            mode: Shards, shards: 4 | Campaigning
            """)
    void changedSettingIsPendingUntilEachSidecarThatCanReportHasConfirmedIt(String mode, String reason) {
        namespace.createLock(LOCK, "{" + mode + ", leaseDuration: 1s}");
        namespace.awaitLock(LOCK, "Ready", "Ready");
        String before = revision();
        List<String> names = List.of("a", "b", "c", "d");
        for (String pod : names) {
            pods.create(pod, "10.1.1.1", LOCK);
            pods.report(pod, LOCK, reason, "settings " + before + ", format 8, ");
        }
        pods.create("released", "10.1.1.2", LOCK);
        pods.report("released", LOCK, "Campaigning", "no pod holds it");
        namespace.awaitLock(LOCK, "SettingsApplied", "Applied");
        assertThat(pods.annotation("a", NUDGE)).isEmpty();

        namespace.createLock(LOCK, "{" + mode + ", leaseDuration: 2s}");

        awaitMessage("SettingsApplied", "the sidecars of b, c, d and other pods;");
        assertThat(namespace.lockCondition(LOCK, "SettingsApplied").getStatus()).isEqualTo("False");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> names.stream()
                        .noneMatch(pod -> pods.annotation(pod, NUDGE).isEmpty()));
        assertThat(pods.annotation("released", NUDGE)).isEmpty();

        String after = revision();
        List.of("a", "b", "d").forEach(pod -> pods.report(pod, LOCK, reason, "settings " + after + ", format 8, "));
        awaitMessage("SettingsApplied", "the sidecars of c;");

        // The last release's sidecar replaces that of pod c, and does not write the condition of a Mutex lock again.
        pods.runSidecarSince("c", inAnHour());
        namespace.awaitLock(LOCK, "SettingsApplied", "Applied");
    }

    @Test
    void stuckKeyDegradesAMutexLockWhichStaysReady() {
        namespace.createLock(LOCK, "{mode: Mutex, holders: 3, leaseDuration: 1s}");
        pods.create("holder", "10.1.1.1", LOCK);
        pods.create("api", "10.1.1.2", LOCK);
        report("holder", CandidateReport.onDemand());
        report("api", CandidateReport.keyStuck(Optional.of("holder")));

        awaitMessage("Degraded", "on a key with all 3 slots in use, held by holder; kubectl holdfast keys");
        assertThat(namespace.lockCondition(LOCK, "Degraded").getReason()).isEqualTo("KeyStuck");
        namespace.awaitLock(LOCK, "Ready", "Ready");
        assertThat(namespace.lockCondition(LOCK, "Held"))
                .returns("Unknown", Condition::getStatus)
                .returns("HeldPerKey", Condition::getReason);
        assertThat(conditions()).noneMatch(it -> it.getMessage().contains("no pod holds"));
        assertThat(pods.podsWithHolderLabel(LOCK)).isEmpty();

        report("api", CandidateReport.onDemand());
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() ->
                        assertThat(conditions()).extracting(Condition::getType).doesNotContain("Degraded"));
    }

    private void report(String pod, CandidateReport report) {
        pods.report(
                pod,
                LOCK,
                report.reason(),
                ConditionMessage.of(report, Set.of()).text());
    }

    private String revision() {
        return LockFile.revisionIn(Json.parseObject(Objects.requireNonNull(namespace.configuration(LOCK))))
                .orElseThrow();
    }

    private List<Condition> conditions() {
        return namespace.status(LOCK).map(status -> status.conditions()).orElse(List.of());
    }

    private void awaitMessage(String type, String words) {
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(conditions())
                        .anyMatch(it ->
                                it.getType().equals(type) && it.getMessage().contains(words)));
    }

    private static String inAnHour() {
        return Instant.now()
                .plus(1, ChronoUnit.HOURS)
                .truncatedTo(ChronoUnit.SECONDS)
                .toString();
    }
}
