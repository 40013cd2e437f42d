package dev.holdfast.redlock.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;

/** Sends the same random requests to a node and to the model, and compares the replies. */
final class DifferentialFuzz {

    private static final String[] LOCKS = {"l1", "l2", "l3"};
    private static final String[] ATTEMPTS = {"a.1@p", "b.1@p", "c.1@q", "d.1@q"};
    private static final String[] WAITERS = {
        "", "1@u", "2@v", "3@w", "4@v", "0.p.dub", "5@u.dub", "6@u.fra", "7@v.dub", "8@u.dub"
    };
    private static final String[] NAMES = {"", "u", "v", "w", "u.dub", ".dub", ".dub", ".fra"};
    private static final String[] ENTRIES = {"", "u 1", "u 2", "u 2 3", "uu 1", "u.dub 1", "u-% 1", "v 1"};
    private static final Departure[] DEPARTURES = Departure.values();
    private static final long[] LEASES = {1000, 2000, 5000};
    private static final long KEEP_MILLIS = 600_000;

    private final long seed;
    private final Random random;
    private final LockNodeContract contract;
    private final InMemoryLockNode model = new InMemoryLockNode();
    private final ArrayDeque<String> recentRequests = new ArrayDeque<>();
    private int nonces;

    DifferentialFuzz(long seed, LockNodeContract contract) {
        this.seed = seed;
        this.random = new Random(seed);
        this.contract = contract;
    }

    void run(int requests) {
        int silences = 0;
        for (int i = 0; i < requests; i++) {
            try {
                if (random.nextInt(200) == 0) {
                    wipe();
                }
                if (random.nextInt(40) == 0 || i == 0) {
                    recover();
                }
                compare(random.nextInt(30) == 0 ? randomNodeRequest() : randomLockRequest());
            } catch (ResponseTimeout _) {
                // The machine is busy, so it is unknown whether the node carried out the request. Continues with two
                // empty nodes.
                assertThat(++silences).isLessThan(requests / 100);
                wipe();
            }
        }
    }

    private void wipe() {
        model.wipe();
        contract.wipe();
    }

    private Reply sendRequest(Request request) throws ResponseTimeout {
        Reply reply = contract.askOnce(request);
        if (reply instanceof Reply.Unreachable) {
            throw new ResponseTimeout();
        }
        return reply;
    }

    private void compare(Request request) throws ResponseTimeout {
        Reply expected = model.apply(request);
        Reply actual = sendRequest(request);
        recentRequests.add(request + " -> " + actual);
        if (recentRequests.size() > 12) {
            recentRequests.remove();
        }
        assertThat(normalize(actual))
                .as("seed %d, reply to the last of these requests:%n%s", seed, String.join("\n", recentRequests))
                .isEqualTo(normalize(expected));
    }

    /** Removes everything that may differ between two nodes, such as run ids, nonces and texts for people. */
    private static Reply normalize(Reply reply) {
        return switch (reply) {
            case Reply.NoVote _ -> reply.equals(Reply.NoVote.STORED) ? reply : new Reply.NoVote("");
            case Reply.Admitted admitted -> new Reply.Admitted("", "", admitted.max());
            case Reply.PossibleDataLoss loss ->
                new Reply.PossibleDataLoss(
                        "", "", loss.generation().isEmpty() ? "" : "some", loss.max(), loss.durable());
            // The nodes' clocks differ, so only the time that an entry was written with can be compared.
            case Reply.Listed(var entries) -> {
                Map<String, Long> rounded = new TreeMap<>(entries);
                rounded.replaceAll((_, left) -> Math.ceilDiv(left, KEEP_MILLIS));
                yield new Reply.Listed(rounded);
            }
            default -> reply;
        };
    }

    /** Admits both nodes if they have lost their memory. */
    private void recover() throws ResponseTimeout {
        Request.Status status = new Request.Status("n" + ++nonces);
        Reply expected = model.apply(status);
        Reply actual = contract.ask(status);
        assertThat(normalize(actual)).as("seed %d", seed).isEqualTo(normalize(expected));
        if (expected instanceof Reply.PossibleDataLoss mine && actual instanceof Reply.PossibleDataLoss theirs) {
            long floor = random.nextInt(3) * 40L;
            boolean durable = random.nextBoolean();
            model.apply(new Request.Admit(mine.run(), mine.nonce(), floor, 60_000, durable));
            sendRequest(new Request.Admit(theirs.run(), theirs.nonce(), floor, 60_000, durable));
            compare(new Request.Status("n" + ++nonces)); // The connection learns the new marker from this reply.
        }
    }

    private Request randomNodeRequest() {
        return switch (random.nextInt(3)) {
            case 0 -> new Request.Status("n" + ++nonces);
            case 1 -> new Request.Readmit(random.nextBoolean() ? "" : "other", random.nextInt(50));
            default -> new Request.Admit("0", "other", random.nextInt(50), 60_000, true);
        };
    }

    private Request randomLockRequest() {
        String lock = LOCKS[random.nextInt(LOCKS.length)];
        String attempt = ATTEMPTS[random.nextInt(ATTEMPTS.length)];
        String waiter = WAITERS[random.nextInt(WAITERS.length)];
        NodeState.Entry at = model.entry(lock);
        long sequenceNumber =
                at.attempt().equals(attempt) ? Math.max(1, at.sequenceNumber() - 1 + random.nextInt(4)) : 1;
        long lease = LEASES[random.nextInt(LEASES.length)];
        long keep = random.nextBoolean() ? 0 : 3_600_000;
        long number = Math.max(0, at.token() - 2 + random.nextInt(5));
        return switch (random.nextInt(11)) {
            case 0, 1, 2 ->
                new Request.Acquire(
                        lock, attempt, sequenceNumber, lease, keep, witness(at), waiter, proposedToken(number));
            case 3, 4 -> new Request.Renew(lock, attempt, sequenceNumber, lease, keep, witness(at), number);
            case 5 -> new Request.Commit(lock, attempt, sequenceNumber, lease, keep, number);
            case 6 ->
                new Request.Release(
                        lock,
                        attempt,
                        sequenceNumber,
                        keep,
                        DEPARTURES[random.nextInt(DEPARTURES.length)],
                        NAMES[random.nextInt(NAMES.length)],
                        300,
                        random.nextInt(4) == 0 ? 0 : number);
            case 7 -> new Request.Observe(lock, waiter, 600_000);
            case 8 -> new Request.Keep(lock, attempt, random.nextInt(5), KEEP_MILLIS, number);
            case 9 ->
                new Request.Register(
                        lock + "#pods", ENTRIES[random.nextInt(ENTRIES.length)], KEEP_MILLIS * (1 + random.nextInt(3)));
            default -> waiter.isEmpty() ? new Request.Observe(lock, "", 0) : new Request.Withdraw(lock, waiter);
        };
    }

    private long proposedToken(long number) {
        return switch (random.nextInt(300)) {
            case 0 -> 1L << 52;
            case 1 -> Long.MAX_VALUE;
            case 2 -> number + 1_000_000_000_000L;
            default -> number;
        };
    }

    private Request.ExpiryEvidence witness(NodeState.Entry at) {
        long millis = at.leaseMillis() - 1 + random.nextInt(3);
        return switch (random.nextInt(5)) {
            case 0 -> Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE;
            case 1 ->
                new Request.ExpiryEvidence(ATTEMPTS[random.nextInt(ATTEMPTS.length)], at.sequenceNumber(), millis);
            case 2 -> new Request.ExpiryEvidence(at.attempt(), at.sequenceNumber() + 1, millis);
            default ->
                at.attempt().equals(LockRecord.FREE_LOCK_ATTEMPT_ID)
                        ? Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE
                        : new Request.ExpiryEvidence(at.attempt(), at.sequenceNumber(), Math.max(0, millis));
        };
    }

    private static final class ResponseTimeout extends Exception {
        private static final long serialVersionUID = 1;
    }
}
