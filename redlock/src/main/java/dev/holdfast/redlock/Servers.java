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
 * Which server this process counts at the address of each external node. An open connection stays on its server when
 * the address moves to another one. So a server counts only while new connections reach it too. Only tasks use it.
 */
final class Servers {

    private static final String NOT_CONFIRMED =
            "no new connection has confirmed that its address still leads to the same server";

    private final SafetyRules rules;
    private final long longestLease;
    private final List<Address> addresses;
    private Sights sights;

    /** @param longestLease in nanoseconds */
    Servers(SafetyRules rules, int nodes, long longestLease) {
        this.rules = rules;
        this.longestLease = longestLease;
        this.addresses = Stream.generate(Address::new).limit(nodes).toList();
        this.sights = collect();
    }

    private Sights collect() {
        return new Sights(rules, addresses.stream().map(at -> at.sight).toList());
    }

    /** The last look at each node. */
    Sights sights() {
        return sights;
    }

    /** Whether the next look needs a new connection. It comes early enough for several more tries. */
    boolean needsNewConnection(int node, Tick now) {
        Address address = addresses.get(node);
        return address.reachedAt == null
                || sights.counted(node).isEmpty()
                || now.mostSince(address.reachedAt) >= longestLease / 5;
    }

    /** A look that began at {@code sent} has its answer. */
    void saw(int node, boolean afresh, Tick sent, Sight sight) {
        Address address = addresses.get(node);
        if (afresh && !sight.run().isEmpty()) {
            address.reached(sight.run(), sent);
        }
        boolean leadsToSeveral = address.returnedAt != null && sent.leastSince(address.returnedAt) < 2 * longestLease;
        address.sight = leadsToSeveral ? Sight.without(new Reply.NoVote(Sights.SEVERAL_SERVERS)) : sight;
        sights = collect();
        for (int each = 0; each < addresses.size(); each++) {
            // One failed look ends no vote, because the open connection may still work.
            if (!(sights.at(each).status() instanceof Reply.Unreachable)) {
                addresses.get(each).counted =
                        sights.counted(each).map(Voter::generation).orElse("");
            }
        }
    }

    /** Why this process must not ask the node for a vote now; empty if it may. */
    String objection(int node, Tick now) {
        Address address = addresses.get(node);
        if (address.counted.isEmpty() || address.reachedAt == null) {
            return sights.objection(node);
        }
        return rules.isLookRecent(address.reachedAt, now, longestLease) ? "" : NOT_CONFIRMED;
    }

    /** Notes the server of a reply. Returns whether it is the one that this process counts. */
    boolean voted(Voter voter) {
        Address address = addresses.get(voter.place());
        address.voter = Optional.of(voter);
        return rules.isSameServer(address.counted, voter.generation());
    }

    /** The server of the node's last vote. */
    Optional<Voter> voter(int node) {
        return addresses.get(node).voter;
    }

    /** Keeps a request until the first look at its node is over. False if that is over already. */
    boolean holdBack(int node, Runnable request) {
        List<Runnable> waiting = addresses.get(node).waiting;
        return waiting != null && waiting.add(request);
    }

    /** Runs the requests that were held back, and holds back no more. */
    void letGo(int node) {
        List<Runnable> waiting = addresses.get(node).waiting;
        addresses.get(node).waiting = null;
        if (waiting != null) {
            waiting.forEach(Runnable::run);
        }
    }

    /** What this process knows of one address. */
    private static final class Address {
        private Sight sight = Sight.without(new Reply.Unreachable("status not known yet"));
        /** The generation whose votes count; empty for none. */
        private String counted = "";

        private Optional<Voter> voter = Optional.empty();
        private @Nullable List<Runnable> waiting = new ArrayList<>();

        /** The server process that a new connection reached last, and when that connection began. */
        private String run = "";

        private @Nullable Tick reachedAt;
        private final Map<String, Boolean> earlierRuns = new LruMap<>(16);
        /** When an earlier process answered again. Then it has not ended, as it would in a restart. */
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
