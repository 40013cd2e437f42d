package dev.holdfast.operator.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.operator.lock.migration.NodeSetInUse;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.status.DegradedCondition;
import dev.holdfast.operator.nodeset.redis.LockEntriesSnapshot;
import dev.holdfast.operator.nodeset.redis.LockEntriesSnapshot.StoredLease;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** When a contradiction counts, with a fake clock. {@code LockEntriesTest} has which entries are one. */
class ClaimTrackerTest {

    private static final Duration TICK = Duration.ofMillis(250);

    private final Map<String, Pod> pods = new HashMap<>();
    private final Set<Long> endedTokens = new HashSet<>();
    private ClaimTracker watch = watch(Optional.empty(), Set.of());
    private Duration lease = Duration.ofSeconds(10);
    private String holder = "";
    private boolean renews = true;
    private boolean hasQuorum = true;
    private long now = -Duration.ofSeconds(7).toNanos();
    private int readings;

    private final LockEntriesSnapshot.LockSlots nodes = new LockEntriesSnapshot.LockSlots() {
        @Override
        public boolean hasTermEnded(int slot, String pod, long token) {
            return endedTokens.contains(token);
        }

        @Override
        public Optional<StoredLease> lease(int slot) {
            return Optional.of(new StoredLease(holder, renews ? now : 1)).filter(_ -> slot == 0);
        }
    };

    @ParameterizedTest
    @ValueSource(ints = {2, 3, 10, 600})
    void staleClaimIsWithdrawnWithinTwoLeasesWheneverItEnds(int seconds) {
        lease = Duration.ofSeconds(seconds);
        for (int token = 1; token <= 8; token++) {
            hold("a", token, 0);
            assertThat(pass(lease.multipliedBy(token).dividedBy(8)).leases()).hasSize(1);
            endedTokens.add((long) token);

            LockHolders later = pass(lease.multipliedBy(2));

            assertThat(later.leases()).isEmpty();
            assertThat(later.podNamesContradictedByRedis()).containsExactly("a");
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 10})
    void reportsThatAreTwoSecondsLateRaiseNoAlarm(int seconds) {
        lease = Duration.ofSeconds(seconds);
        hold("a", 1, 0);
        report("b", "Campaigning", "follows pod a");
        for (int token = 1; token < 40; token++) {
            String old = token % 2 == 1 ? "a" : "b";
            endedTokens.add((long) token);
            holder = token % 2 == 1 ? "b" : "a";

            assertThat(pass(Duration.ofSeconds(2)).podNamesContradictedByRedis())
                    .isEmpty();

            report(old, "Campaigning", "follows");
            hold(holder, token + 1, 0);
        }
    }

    @Test
    void contradictionThatTheSecondReadingDoesNotShowIsForgotten() {
        hold("a", 100, 0);
        for (int round = 0; round < 3; round++) {
            endedTokens.add(100L);
            assertThat(pass(Duration.ofSeconds(6)).leases()).hasSize(1);
            endedTokens.clear();
            assertThat(pass(Duration.ofSeconds(6)).leases()).hasSize(1);
        }
    }

    @Test
    void readingSaysNothingOfAClaimThatCameAfterItsBeginning() {
        endedTokens.add(100L);
        report("a", "Campaigning", "no pod holds it");
        compare();
        ClaimTracker.ReportSnapshot before = watch.beginRedisRead(now);
        hold("a", 100, 0);
        compare();
        watch.completeRedisRead(before, nodes, now);

        now += lease.toNanos();
        watch.completeRedisRead(watch.beginRedisRead(now), nodes, now);

        assertThat(compare().leases()).hasSize(1);
    }

    @Test
    void withoutAQuorumNothingChangesAndReadingsKeepTheirPace() {
        hold("a", 100, 0);
        endedTokens.add(100L);
        pass(Duration.ofSeconds(1));
        hasQuorum = false;
        readings = 0;

        assertThat(pass(Duration.ofMinutes(1)).leases()).hasSize(1);
        assertThat(readings).isBetween(12, 13);

        hasQuorum = true;
        assertThat(pass(lease).leases()).isEmpty();
        hasQuorum = false;
        assertThat(pass(Duration.ofMinutes(1)).leases()).isEmpty();
    }

    @Test
    void onlyTheContradictedSlotIsWithdrawnAndAFreshClaimEndsThat() {
        hold("a", 100, 0);
        hold("b", 90, 1);
        endedTokens.add(90L);

        assertThat(pass(lease.multipliedBy(2)).leases())
                .extracting(LockHolders.HeldLease::token)
                .containsExactly(100L);

        hold("b", 110, 1);
        assertThat(compare().leases()).hasSize(2);
        assertThat(compare().podNamesContradictedByRedis()).isEmpty();
    }

    @Test
    void podThatRenewsInSilenceIsNamedButIsNoHolder() {
        watch = watch(Optional.of("fra"), Set.of());
        report("b", "Campaigning", "follows pod a");
        holder = "b.dub";
        assertThat(pass(Duration.ofMinutes(1)).podNamesContradictedByRedis()).isEmpty();

        holder = "b.fra";
        LockHolders later = pass(lease.multipliedBy(2));

        assertThat(later.podNamesContradictedByRedis()).containsExactly("b");
        assertThat(later.leases()).isEmpty();
        hold("b", 200, 0);
        assertThat(compare().podNamesContradictedByRedis()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 10, 600})
    void holderThatDoesNotRenewIsStalledButKeepsItsClaimUntilItRenewsAgain(int seconds) {
        lease = Duration.ofSeconds(seconds);
        Duration limit = Duration.ofSeconds(Math.max(30, seconds));
        holder = "a";
        hold("a", 1, 0);
        assertThat(pass(limit.multipliedBy(2)).stalledHolders()).isEmpty();

        renews = false;
        assertThat(pass(limit.minus(TICK)).stalledHolders()).isEmpty();
        LockHolders later = pass(lease.plusSeconds(1));

        assertThat(later.stalledHolders()).containsExactly("a");
        assertThat(later.leases()).hasSize(1);
        assertThat(DegradedCondition.ofShards(later).orElseThrow().reason()).isEqualTo("HolderNotRenewing");
        renews = true;
        assertThat(pass(lease).stalledHolders()).isEmpty();
    }

    @Test
    void missingEntryStallsItsHolderOnlyIfAQuorumShowsThat() {
        hold("a", 1, 1);
        pass(lease);
        hasQuorum = false;
        assertThat(pass(Duration.ofMinutes(5)).stalledHolders()).isEmpty();

        hasQuorum = true;
        assertThat(pass(lease).stalledHolders()).containsExactly("a");

        hold("a", 2, 1);
        assertThat(compare().stalledHolders()).isEmpty();
    }

    @Test
    void holderThatHasCrashedOrHandsOverIsNotSilent() {
        holder = "a";
        report("a", "NotHeld", "unhealthy: hands over");
        assertThat(pass(Duration.ofMinutes(1)).podNamesContradictedByRedis()).isEmpty();

        report("a", "Superseded", "the sidecar has ended");
        renews = false;
        assertThat(pass(Duration.ofMinutes(1)).podNamesContradictedByRedis()).isEmpty();
    }

    @Test
    void newLeaderNamesTheSamePodsUntilTheNodesShowOtherwise() {
        watch = watch(Optional.empty(), Set.of("b", "deleted"));
        report("b", "Campaigning", "follows pod a");
        holder = "b";

        assertThat(compare().podNamesContradictedByRedis()).containsExactly("b");
        assertThat(pass(Duration.ofSeconds(1)).podNamesContradictedByRedis()).containsExactly("b");

        holder = "";
        assertThat(pass(lease).podNamesContradictedByRedis()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void podCountsAsRenewingOnlyForALeaseAfterTheLastRenewalThatWasSeen(boolean hasCrashed) {
        report("b", "Campaigning", "follows pod a");
        holder = "b";
        assertThat(pass(lease.multipliedBy(2)).renewingUnreportedHolders()).containsExactly("b");

        renews = !hasCrashed;
        hasQuorum = hasCrashed;
        LockHolders later = pass(lease.plus(lease.dividedBy(2)).plus(TICK));

        assertThat(later.renewingUnreportedHolders()).isEmpty();
        assertThat(later.podNamesContradictedByRedis()).containsExactly("b");
    }

    @Test
    void podThatOnlyTheStatusNamesCountsAsRenewingAfterARenewal() {
        watch = watch(Optional.empty(), Set.of("b"));
        report("b", "Superseded", "Redis shows that its lease has ended");
        holder = "b";
        renews = false;
        assertThat(compare().renewingUnreportedHolders()).isEmpty();
        assertThat(pass(Duration.ofMinutes(1)).renewingUnreportedHolders()).isEmpty();

        renews = true;
        assertThat(pass(lease).renewingUnreportedHolders()).containsExactly("b");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void newLeaderKeepsARouteForALeaseUnlessItSeesARenewal(boolean isRenewed) {
        watch = new ClaimTracker(watch.nodeSet, Set.of("b"), Set.of("b"), Set.of(), now);
        report("b", "Campaigning", "follows pod a");
        holder = "b";
        renews = isRenewed;

        assertThat(pass(lease.minus(TICK)).renewingUnreportedHolders()).containsExactly("b");
        assertThat(pass(TICK).renewingUnreportedHolders().contains("b")).isEqualTo(isRenewed);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void newLeaderKeepsAHolderStalledUnlessItSeesARenewal(boolean isRenewed) {
        watch = new ClaimTracker(watch.nodeSet, Set.of(), Set.of(), Set.of("a"), now);
        holder = "a";
        hold("a", 1, 0);
        renews = isRenewed;

        assertThat(compare().stalledHolders()).containsExactly("a");
        assertThat(pass(TICK).stalledHolders()).containsExactly("a");
        assertThat(pass(lease).stalledHolders().contains("a")).isEqualTo(!isRenewed);
    }

    private static ClaimTracker watch(Optional<String> cluster, Set<String> silent) {
        return new ClaimTracker(
                new NodeSetInUse(new ResourceID("nodes", "shop"), "uid", cluster), silent, Set.of(), Set.of(), 0);
    }

    /** Like the operator, it compares again only when the watch says that something has changed. */
    private LockHolders pass(Duration time) {
        LockHolders shown = compare();
        for (long tick = 0; tick < time.dividedBy(TICK); tick++) {
            now += TICK.toNanos();
            if (watch.expireUnreportedLeasesWithoutRecentRenewal(now)) {
                shown = compare();
            }
            if (watch.isRedisReadDue(now)) {
                readings++;
                ClaimTracker.ReportSnapshot before = watch.beginRedisRead(now);
                if (hasQuorum && watch.completeRedisRead(before, nodes, now)) {
                    shown = compare();
                }
            }
        }
        return shown;
    }

    private LockHolders compare() {
        return watch.storeReportsAndDropStaleClaims(LockHolders.of("books", List.copyOf(pods.values())), lease, 2);
    }

    private void hold(String pod, long token, int slot) {
        report(pod, "Held", "holds books in slot " + slot + " with fencing token " + token);
    }

    private void report(String pod, String reason, String message) {
        pods.put(
                pod,
                new PodBuilder()
                        .withNewMetadata()
                        .withName(pod)
                        .withUid(pod)
                        .endMetadata()
                        .withNewStatus()
                        .addNewCondition()
                        .withType("holdfast.dev/books")
                        .withStatus(reason.equals("Held") ? "True" : "False")
                        .withReason(reason)
                        .withMessage(message)
                        .endCondition()
                        .endStatus()
                        .build());
    }
}
