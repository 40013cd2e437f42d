package dev.holdfast.redlock.internal.admin;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A snapshot of a single-holder lock, as the Redis nodes report it: its holder, its waiters, and which Kubernetes
 * clusters have paused it. It is informational, and no lease depends on it.
 *
 * @param lease the lease that a quorum of nodes has. Its holder may have crashed
 * @param waiters the names of the processes that could take the lock over
 * @param pausing the clusters whose pause marker is on a quorum of nodes
 * @param bars the distinct sets of pausing clusters that individual nodes store. A node on which no cluster pauses the
 *     lock adds none
 */
public record LockSnapshot(
        Optional<ObservedLease> lease, Set<String> waiters, Set<String> pausing, Set<Set<String>> bars) {

    private static final Pattern HELD_LOCK_ENTRY_PATTERN = Pattern.compile(
            "(?<number>\\d{16}) (?<attempt>[^~ @]+@(?<holder>\\S{1,317})) (?<operation>\\d{1,18}) (?<lease>\\d{1,9}) .*");
    private static final Pattern WAITER_PATTERN = Pattern.compile("(?<place>\\d{16})\\.[^@]+@(?<name>\\S{1,317})");

    /**
     * A lease as it is stored on a quorum of Redis nodes.
     *
     * @param holder the holder's name and fencing token. Each later lease has a greater token
     * @param sequenceNumber the holder's request sequence number, which increases with each renewal
     * @param length the lease duration
     */
    public record ObservedLease(Holder holder, long sequenceNumber, Duration length) {}

    /** The raw state of a lock on one Redis node. The entry and the collections are empty if the node stores none. */
    record StoredLockState(String entry, List<String> waitQueue, Set<String> pausingClusters, long nodeTimeMillis) {}

    static LockSnapshot of(List<StoredLockState> nodes, int quorum) {
        return new LockSnapshot(
                lease(nodes, quorum),
                nodes.stream().flatMap(LockSnapshot::waiters).collect(Collectors.toUnmodifiableSet()),
                nodes.stream()
                        .flatMap(node -> node.pausingClusters.stream())
                        .filter(cluster -> nodes.stream()
                                        .filter(node -> node.pausingClusters.contains(cluster))
                                        .count()
                                >= quorum)
                        .collect(Collectors.toUnmodifiableSet()),
                nodes.stream()
                        .map(StoredLockState::pausingClusters)
                        .filter(clusters -> !clusters.isEmpty())
                        .collect(Collectors.toUnmodifiableSet()));
    }

    private static Optional<ObservedLease> lease(List<StoredLockState> nodes, int quorum) {
        return nodes.stream()
                .map(node -> HELD_LOCK_ENTRY_PATTERN.matcher(node.entry))
                .filter(Matcher::matches)
                .collect(Collectors.groupingBy(entry -> entry.group("attempt")))
                .values()
                .stream()
                .filter(entries -> entries.size() >= quorum)
                .findAny()
                .map(entries -> new ObservedLease(
                        // The nodes may store different fencing tokens for this lease. Use the greatest value that a
                        // quorum of them has reached or exceeded. Any later acquisition needs a node of that quorum,
                        // and so gets a greater token.
                        new Holder(
                                entries.getFirst().group("holder"),
                                fieldValuesDescending(entries, "number").get(quorum - 1)),
                        fieldValuesDescending(entries, "operation").getFirst(),
                        Duration.ofMillis(
                                fieldValuesDescending(entries, "lease").getFirst())));
    }

    private static List<Long> fieldValuesDescending(List<Matcher> entries, String field) {
        return entries.stream()
                .map(entry -> Long.valueOf(entry.group(field)))
                .sorted(Comparator.reverseOrder())
                .toList();
    }

    private static Stream<String> waiters(StoredLockState node) {
        return node.waitQueue.stream()
                .map(WAITER_PATTERN::matcher)
                .filter(Matcher::matches)
                .filter(waiter ->
                        CandidatePriority.couldWork(Long.parseLong(waiter.group("place")), node.nodeTimeMillis * 1000))
                .map(waiter -> waiter.group("name"));
    }
}
