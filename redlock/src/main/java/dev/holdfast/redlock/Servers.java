package dev.holdfast.redlock;

import dev.holdfast.redlock.ExternalNode.Sight;
import dev.holdfast.redlock.ExternalNode.Voter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tracks, for the address of each external node, the server whose votes this process counts. An open connection stays
 * with its server when the address moves to another one, so a server counts only while new connections reach it too.
 * Only engine tasks use it.
 */
final class Servers {

    private static final String NOT_CONFIRMED =
            "no new connection has confirmed that its address still leads to the same server";

    private final SafetyRules rules;
    private final long longestLease;
    private final List<Address> addresses;
    private Sights sights;

    /**
     * Creates a tracker for which no node has been probed yet.
     *
     * @param longestLease the node set's {@code maxLeaseDuration}, in nanoseconds
     */
    Servers(SafetyRules rules, int nodes, long longestLease) {
        this.rules = rules;
        this.longestLease = longestLease;
        this.addresses = Stream.generate(Address::new).limit(nodes).toList();
        this.sights = collect();
    }

    private Sights collect() {
        return new Sights(rules, addresses.stream().map(at -> at.sight).toList());
    }

    /** The latest probe result of each node. */
    Sights sights() {
        return sights;
    }

    /**
     * Whether the next probe must open a new connection. That is due early enough to allow several retries before the
     * server's votes stop counting.
     */
    boolean needsNewConnection(int node, Tick now) {
        Address address = addresses.get(node);
        return address.reachedAt == null
                || sights.counted(node).isEmpty()
                || now.mostSince(address.reachedAt) >= longestLease / 5;
    }

    /** Records the result of a probe that was sent at {@code sent}. */
    void saw(int node, boolean afresh, Tick sent, Sight sight) {
        Address address = addresses.get(node);
        if (afresh && !sight.run().isEmpty()) {
            address.reached(sight.run(), sent);
        }
        boolean leadsToSeveral = address.returnedAt != null && sent.leastSince(address.returnedAt) < 2 * longestLease;
        address.sight = leadsToSeveral ? Sight.without(new Reply.NoVote(Sights.SEVERAL_SERVERS)) : sight;
        sights = collect();
        for (int each = 0; each < addresses.size(); each++) {
            // One failed probe does not revoke a vote, because the open connection may still work.
            if (!(sights.at(each).status() instanceof Reply.Unreachable)) {
                addresses.get(each).counted =
                        sights.counted(each).map(Voter::generation).orElse("");
            }
        }
    }

    /** Returns why this process must not request a vote from the node now; empty if it may. */
    String objection(int node, Tick now) {
        Address address = addresses.get(node);
        if (address.counted.isEmpty() || address.reachedAt == null) {
            return sights.objection(node);
        }
        return rules.isLookRecent(address.reachedAt, now, longestLease) ? "" : NOT_CONFIRMED;
    }

    /** Records which server sent a reply, and returns whether it is the one whose votes this process counts. */
    boolean voted(Voter voter) {
        Address address = addresses.get(voter.place());
        address.voter = Optional.of(voter);
        return rules.isSameServer(address.counted, voter.generation());
    }

    /** The server that sent the node's last vote. */
    Optional<Voter> voter(int node) {
        return addresses.get(node).voter;
    }

    /**
     * Defers a request until the node's first probe has completed. Returns false, and defers nothing, if it already
     * has.
     */
    boolean holdBack(int node, Runnable request) {
        List<Runnable> waiting = addresses.get(node).waiting;
        return waiting != null && waiting.add(request);
    }

    /** Runs the node's deferred requests, and stops deferring new ones. */
    void letGo(int node) {
        List<Runnable> waiting = addresses.get(node).waiting;
        addresses.get(node).waiting = null;
        if (waiting != null) {
            waiting.forEach(Runnable::run);
        }
    }

    /** This process's view of the server behind one address. */
    private static final class Address {
        private Sight sight = Sight.without(new Reply.Unreachable("status not known yet"));
        /** The generation whose votes count; empty for none. */
        private String counted = "";

        private Optional<Voter> voter = Optional.empty();
        private @Nullable List<Runnable> waiting = new ArrayList<>();

        /** The Redis {@code run_id} of the server process that a new connection last reached. */
        private String run = "";

        /** When the last probe was sent that reached a server on a new connection. */
        private @Nullable Tick reachedAt;
        private final Map<String, Boolean> earlierRuns = new LruMap<>(16);
        /**
         * When an earlier server process last responded again. It is then still running, so the address leads to
         * several servers, and not to one that has restarted.
         */
        private @Nullable Tick returnedAt;

        void reached(String now, Tick at) {
            if (!now.equals(run)) {
                returnedAt = earlierRuns.containsKey(now) ? at : returnedAt;
                earlierRuns.put(run, true);
                run = now;
            }
            reachedAt = at;
        }
    }
}
