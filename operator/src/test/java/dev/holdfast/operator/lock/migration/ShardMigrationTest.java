package dev.holdfast.operator.lock.migration;

import static dev.holdfast.operator.lock.ShardedPods.AFTER_LOCK_CREATION;
import static dev.holdfast.operator.lock.ShardedPods.BEFORE_LOCK_CREATION;
import static dev.holdfast.operator.lock.ShardedPods.owning;
import static dev.holdfast.operator.lock.ShardedPods.running;
import static dev.holdfast.operator.lock.ShardedPods.starting;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.ShardReport;
import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.operator.api.LeaseExpiryWait;
import dev.holdfast.operator.lock.ShardedPods;
import dev.holdfast.operator.lock.clusters.SharingRules;
import dev.holdfast.operator.lock.migration.ShardMigration.LockLayout;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.NodeSetResolution.Ready;
import dev.holdfast.operator.nodeset.NodeSetResolution.Waiting;
import io.fabric8.kubernetes.api.model.ConditionBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ShardMigrationTest {

    private static final String SIXTEEN = "{\"mode\":\"Shards\",\"shards\":16,\"leaseDuration\":\"20s\"}";
    private static final String DELETED = "";

    private final AtomicLong nanos = new AtomicLong(Long.MAX_VALUE - 1);
    private ShardMigration migration = new ShardMigration(new LeaseExpiryWait(nanos::get));
    private DistributedLock lock = ShardedPods.lock("{mode: Shards, shards: 32}");
    private Optional<Duration> recorded = Optional.of(Duration.ofSeconds(20));
    private NodeSetResolution nodes = ready(Optional.empty());

    @Test
    void aNewLockDoesNotWaitForItsOwnPods() {
        assertThat(check(DELETED, starting("a", AFTER_LOCK_CREATION, "orders=8")))
                .isEqualTo("32 Ready");
    }

    @Test
    void anotherNumberWaitsForAllPodsAndThenForTheLongerLease() {
        assertThat(check(SIXTEEN, starting("a", AFTER_LOCK_CREATION, "orders=16")))
                .isEqualTo("16 ShardCountChanging");
        String shorter = SIXTEEN.replace("20s", "10s");
        assertThat(check(shorter)).isEqualTo("16 ShardCountChanging");

        pass(21);
        assertThat(check(shorter)).isEqualTo("16 ShardCountChanging");
        pass(1);
        assertThat(check(shorter)).isEqualTo("32 Ready");
        assertThat(check(shorter)).as("the Secret was refused").isEqualTo("32 Ready");
        assertThat(recorded).as("for the new number").contains(Duration.ofSeconds(10));
    }

    /** The lock's lease is 10 s, and its nodes allow 60 s. */
    @ParameterizedTest
    @CsvSource({
        "1, true, " + AFTER_LOCK_CREATION + ", 10",
        "2, true, " + AFTER_LOCK_CREATION + ", 60",
        "1, true, " + BEFORE_LOCK_CREATION + ", 60",
        "1, false, " + AFTER_LOCK_CREATION + ", 60"
    })
    void withoutARecordEveryLeaseCountsThatAPodMayHave(
            long generation, boolean hasSecret, String created, int seconds) {
        lock = ShardedPods.lock("{mode: Shards, shards: 16}");
        lock.getMetadata().setGeneration(generation);
        recorded = Optional.empty();

        check(hasSecret ? SIXTEEN.replace("20s", "10s") : DELETED, running("a", created, "orders=16"));

        assertThat(recorded).contains(Duration.ofSeconds(seconds));
    }

    @Test
    void aPodThatComesDuringTheWaitStartsItAgain() {
        check(SIXTEEN);
        pass(60);
        assertThat(check(SIXTEEN, starting("a", AFTER_LOCK_CREATION, "orders=16")))
                .isEqualTo("16 ShardCountChanging");
        assertThat(check(SIXTEEN)).isEqualTo("16 ShardCountChanging");
    }

    @Test
    void theOldNumberInTheSpecEndsTheChangeAndItsWait() {
        check(SIXTEEN);
        pass(60);
        lock = ShardedPods.lock("{mode: Shards, shards: 16}");
        assertThat(check(SIXTEEN, running("a", AFTER_LOCK_CREATION, "orders=16")))
                .isEqualTo("16 Ready");

        lock = ShardedPods.lock("{mode: Shards, shards: 32}");
        assertThat(check(SIXTEEN)).isEqualTo("16 ShardCountChanging");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                    {mode: Shards, shards: 32} | jobs=8,orders=32 | 32 Ready
                    {mode: Shards, shards: 32} | jobs=8,orders=16 | 16 ShardCountChanging
                    {mode: Shards, shards: 32} | orders=999       | 32 Ready
                    {mode: Shards, shards: 32} | orders-2=32      | 0 ModeChanging
                    {mode: Shards, shards: 32} | ''               | 0 ModeChanging
                    {mode: Leader}             | orders=16        | 0 ModeChanging
                    {mode: Mutex}              | orders=16        | 0 ModeChanging
                    {mode: Leader}             | jobs=16          | 0 Ready
                    {mode: Shards}             | orders=16        | 0 ShardCountMissing
                    """)
    void aLockThatIsAppliedAgainGoesByItsOldPods(String spec, String note, String result) {
        lock = ShardedPods.lock(spec);

        assertThat(check(DELETED, starting("a", BEFORE_LOCK_CREATION, note))).isEqualTo(result);
    }

    @Test
    void whatASidecarReportsCountsMoreThanTheNoteOfTheWebhook() {
        Pod pod = owning(running("a", BEFORE_LOCK_CREATION, "orders=32"), new ShardReport(16, List.of()));

        assertThat(check(DELETED, pod)).isEqualTo("16 ShardCountChanging");
        assertThat(check(SIXTEEN.replace("16", "32"), pod)).isEqualTo("32 ShardCountChanging");
    }

    @ParameterizedTest
    @CsvSource({"'ready for 32 shards; ', they are switching", "'', delete them"})
    void onlyAPodThatHasMissedTheChangeShouldBeDeleted(String confirmation, String advice) {
        Pod pod = owning(running("a", BEFORE_LOCK_CREATION, "orders=16"), new ShardReport(16, List.of()));
        pod.getStatus().getConditions().getFirst().setMessage(confirmation + "holds 8 of 16 shards of orders");

        LockLayout layout = migration.decideLayout(
                lock,
                Optional.of(SIXTEEN.replace("16", "32")),
                recorded,
                nodes,
                LockHolders.of("orders", List.of(pod)));

        assertThat(layout.pendingChange().orElseThrow().message()).endsWith("a; " + advice);
    }

    @Test
    void aDeletedSecretGetsTheNumberOfTheStatusAgain() {
        Pod idle = running("a", AFTER_LOCK_CREATION, "orders=16");
        check(SIXTEEN, idle);
        migration = new ShardMigration(new LeaseExpiryWait(nanos::get));

        assertThat(check(DELETED, idle)).isEqualTo("16 ShardCountChanging");
    }

    @Test
    void anotherModeWaitsForTheOldPodsAndTheLongestLeaseAlsoInAnotherReplica() {
        Pod fresh = starting("b", AFTER_LOCK_CREATION, "orders=32");
        assertThat(check(DELETED, running("a", BEFORE_LOCK_CREATION, ""), fresh))
                .isEqualTo("0 ModeChanging");
        migration = new ShardMigration(new LeaseExpiryWait(nanos::get));
        assertThat(check(DELETED, fresh)).isEqualTo("0 ModeChanging");

        pass(63);
        assertThat(check(DELETED, fresh)).isEqualTo("0 ModeChanging");
        pass(1);
        assertThat(check(DELETED, fresh)).isEqualTo("32 Ready");
    }

    /** The garbage collector is slower than the next {@code kubectl apply}. */
    @Test
    void aNewPodThatGotTheSecretOfTheEarlierLockCountsAsOld() {
        Pod fresh = running("b", AFTER_LOCK_CREATION, "orders=32");
        assertThat(check("{\"mode\":\"Leader\"}", fresh)).isEqualTo("0 ModeChanging");
        check(DELETED, fresh);
        pass(600);

        assertThat(check(DELETED, fresh)).isEqualTo("0 ModeChanging");
    }

    @Test
    void aMoveToOtherNodesKeepsItsReason() {
        nodes = new Waiting(Waiting.NODE_SET_REPLACED, "");

        assertThat(check(DELETED, running("a", BEFORE_LOCK_CREATION, ""))).isEqualTo("0 NodeSetReplaced");
    }

    @Test
    void aSetThatClustersShareRefusesShards() {
        Ready shared = ready(Optional.of(new Sharing("fra", List.of("dub", "fra"))));

        assertThat(SharingRules.checkSharedSetUsable(lock, shared, Optional.empty(), Optional.empty()))
                .isInstanceOfSatisfying(
                        Waiting.class, refusal -> assertThat(refusal.reason()).isEqualTo("NotAcrossClusters"));
    }

    private void pass(int seconds) {
        nanos.addAndGet(Duration.ofSeconds(seconds).toNanos());
    }

    /** The number in force and the reason of Ready. Writes both into the status, like the reconciler. */
    private String check(String configuration, Pod... pods) {
        LockLayout lockLayout = migration.decideLayout(
                lock,
                Optional.of(configuration).filter(text -> !text.isEmpty()),
                recorded.filter(_ -> !configuration.isEmpty()),
                nodes,
                LockHolders.of("orders", List.of(pods)));
        recorded = Optional.of(lockLayout.maxHeldLeaseDuration());
        String reason = lockLayout.nodes() instanceof Waiting waiting
                ? waiting.reason()
                : lockLayout.pendingChange().map(Waiting::reason).orElse("Ready");
        var ready = new ConditionBuilder().withType("Ready").withReason(reason).build();
        lock.setStatus(new DistributedLockStatus(
                List.of(ready),
                null,
                null,
                null,
                0,
                0,
                1,
                null,
                null,
                null,
                null,
                null,
                lockLayout.shardCount(),
                null,
                null));
        return lockLayout.shardCount() + " " + reason;
    }

    private static Ready ready(Optional<Sharing> sharing) {
        return new Ready(
                new LockFile.Nodes(
                        "own",
                        "uid",
                        Duration.ofMinutes(1),
                        false,
                        false,
                        true,
                        List.of("a:1"),
                        false,
                        sharing,
                        Map.of()),
                true,
                "all vote");
    }
}
