package dev.holdfast.redlock.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.protocol.ExternalNode;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Change;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Probe;
import dev.holdfast.redlock.internal.protocol.ExternalNode.ProbeResult;
import dev.holdfast.redlock.internal.protocol.Members;
import dev.holdfast.redlock.internal.protocol.Members.Member;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * Differential fuzzer that sends the same random probes and changes to an external Redis node and to the simulation's
 * model, and compares the responses. The node has index 1 of 3.
 */
public final class ExternalFuzz {

    private static final int OWN_NODE_INDEX = 1;
    private static final List<String> SERVERS = List.of("-", "x", "y.1.2", "own", "own");
    private static final long LONG_MILLIS = 600_000;

    private final long seed;
    private final Random random;
    private final ExternalNode node;
    private final Runnable wipe;
    private final NodeState model = new NodeState(NodeRules.DEFAULT, "1", (_, _) -> {});
    private ProbeResult expected = ProbeResult.without(new Reply.Stale());
    private ProbeResult actual = expected;
    /** Each server has its own nonces. Both lists have them in the same order. */
    private final List<String> modelNonces = new ArrayList<>();

    private final List<String> nodeNonces = new ArrayList<>();

    /** @param wipe deletes all data of the node */
    public ExternalFuzz(long seed, ExternalNode node, Runnable wipe) {
        this.seed = seed;
        this.random = new Random(seed);
        this.node = node;
        this.wipe = wipe;
    }

    /** Returns how many changes had an effect. */
    public int run(int steps) {
        int changes = 0;
        for (int step = 0; step < steps; step++) {
            if (random.nextInt(25) == 0) {
                wipe.run();
                model.wipe();
            }
            compareProbe(step);
            changes += compareChange(step) ? 1 : 0;
        }
        return changes;
    }

    private void compareProbe(int step) {
        List<String> reached = IntStream.range(0, 3)
                .mapToObj(_ -> random.nextInt(8) == 0 ? anyServer() : Probe.NOBODY)
                .toList();
        String signature = List.of("", "s", "t").get(random.nextInt(3));
        List<String> clusters = random.nextBoolean() ? List.of("a", "b") : List.of("b", "a");
        Function<ProbeResult, Probe> probe = last -> new Probe(
                "n" + step,
                true,
                reached.stream().map(server -> named(server, last)).toList(),
                LONG_MILLIS,
                signature,
                clusters);
        CompletableFuture<ProbeResult> answer = new CompletableFuture<>();
        node.probe(probe.apply(actual), answer::complete);
        expected = model.external.probe(probe.apply(expected), 0);
        actual = answer.join();
        assertThat(normalize(actual, nodeNonces))
                .as("seed %d, step %d: %s", seed, step, actual)
                .isEqualTo(normalize(expected, modelNonces));
    }

    private boolean compareChange(int step) {
        int kind = random.nextInt(5);
        List<Member> any = IntStream.range(0, 3)
                .mapToObj(_ -> new Member(random.nextInt(6), anyServer()))
                .toList();
        int place = random.nextInt(3);
        boolean fits = random.nextInt(4) > 0;
        Function<ProbeResult, Change> change = last -> {
            Members members = new Members(any.stream()
                    .map(member -> new Member(member.epoch(), named(member.generation(), last)))
                    .toList());
            return switch (kind) {
                case 0 -> new Change.Expel(fits ? last.generation() : "other");
                case 1, 2 ->
                    new Change.Admit(
                            new Request.Admit(last.run(), last.generation(), 40, 60_000, false),
                            fits ? last.members() : members,
                            members);
                default ->
                    new Change.Enter(
                            place,
                            (fits ? last.members() : members).memberAt(place),
                            members.memberAt((place + 1) % 3));
            };
        };
        CompletableFuture<Boolean> changed = new CompletableFuture<>();
        node.change(change.apply(actual), changed::complete);
        assertThat(changed.join())
                .as("seed %d, step %d: %s after %s", seed, step, change.apply(actual), actual)
                .isEqualTo(model.external.change(OWN_NODE_INDEX, change.apply(expected), 0));
        return changed.join();
    }

    private String anyServer() {
        return SERVERS.get(random.nextInt(SERVERS.size()));
    }

    private static String named(String server, ProbeResult last) {
        return server.equals("own") && !last.generation().isEmpty() ? last.generation() : server;
    }

    private static List<Object> normalize(ProbeResult probeResult, List<String> nonces) {
        if (!nonces.contains(probeResult.generation())) {
            nonces.add(probeResult.generation());
        }
        List<String> members = probeResult.members().places().stream()
                .map(member -> member.epoch() + "."
                        + (nonces.contains(member.generation())
                                ? "nonce" + nonces.indexOf(member.generation())
                                : member.generation()))
                .toList();
        return List.of(
                probeResult.status().getClass(),
                nonces.indexOf(probeResult.generation()),
                probeResult.greatestToken(),
                members,
                probeResult.inUse(),
                probeResult.signed());
    }
}
