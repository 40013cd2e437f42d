package dev.holdfast.redlock.internal.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.internal.protocol.ExternalNode.ProbeResult;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.Members;
import dev.holdfast.redlock.internal.protocol.Members.Member;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * Parses and validates the replies of the Lua scripts. An exception of any kind means that no script gives such a
 * reply. The engine relies on this validation, and never gets a reply that belongs to another kind of request.
 */
public final class Replies {

    /**
     * The maximum length of a string in a reply. The longest string that the scripts return is an error message that
     * names two node sets.
     */
    private static final int MAX_STRING_BYTES = 1000;

    /**
     * The exclusive upper limit of the numbers in a reply. This process proposes fencing tokens above those that it has
     * seen, and the scripts refuse tokens from 2^52 on. Without the limit, one faulty Redis node could report a huge
     * token, and all other nodes would then refuse this process's proposals.
     */
    private static final long NUMBER_LIMIT_EXCLUSIVE = (1L << 52) - 1;

    private Replies() {}

    /**
     * Parses the reply to one call into one reply per request.
     *
     * @param onMarker called if the reply contains the node's current admission marker (its permission to vote). Its
     *     result is the reply to requests that the node refused for carrying an outdated marker
     */
    static List<Reply> parseCallReply(List<Request> requests, Object rawReply, Function<String, Reply> onMarker) {
        // The script returns one result per request, or a single result for all of them. The latter is an error, a
        // marker mismatch, or the reply to a request about the node itself.
        List<?> rawReplies =
                rawReply instanceof List<?> each && (each.isEmpty() || !(each.getFirst() instanceof byte[]))
                        ? each
                        : Collections.nCopies(requests.size(), rawReply);
        if (rawReplies.size() != requests.size()) {
            throw new IllegalArgumentException(rawReplies.size() + " answers to " + requests.size() + " requests");
        }
        List<Reply> replies = new ArrayList<>(rawReplies.size());
        for (int i = 0; i < rawReplies.size(); i++) {
            replies.add(parseRequestReply(requests.get(i), rawReplies.get(i), onMarker));
        }
        return replies;
    }

    private static Reply parseRequestReply(Request request, Object rawReply, Function<String, Reply> onMarker) {
        return switch (rawReply) {
            case Long _ -> decodeIntegerSuccessReply(request);
            case List<?> list -> {
                String kind = stringAt(list, 0);
                if (kind.equals("MARKER")) {
                    yield onMarker.apply(stringAt(list, 1));
                }
                if (kind.equals("ADMITTED")) {
                    var _ = onMarker.apply(stringAt(list, 4));
                }
                yield parse(request, list);
            }
            case JedisDataException e -> new Reply.Unreachable(Failures.describe(e));
            default -> throw new IllegalArgumentException("unexpected answer: " + rawReply);
        };
    }

    /**
     * Returns the result of a request for which the Lua script has returned a plain integer, its compact form of
     * reporting success. For an acquisition, it means that the node has granted the proposed token, and that the last
     * holder released the lock gracefully.
     */
    public static Reply decodeIntegerSuccessReply(Request request) {
        return switch (request) {
            case Request.Acquire acquire -> new Reply.Granted(acquire.proposedToken(), false);
            case Request.Observe _, Request.Register _, Request.Status _ ->
                throw new IllegalArgumentException("the answer is too short");
            case Request.Renew _,
                    Request.Commit _,
                    Request.Release _,
                    Request.Keep _,
                    Request.Withdraw _,
                    Request.Readmit _,
                    Request.Admit _ -> new Reply.Done();
        };
    }

    public static Reply parse(Request request, List<?> rawReply) {
        String kind = stringAt(rawReply, 0);
        if (!allowedReplyKinds(request).contains(kind)) {
            throw new IllegalArgumentException("unexpected answer of a script: " + kind);
        }
        return switch (kind) {
            case "GRANTED" ->
                new Reply.Granted(
                        parseNumber(rawReply, 1), stringAt(rawReply, 2).equals("1"));
            case "HELD" -> new Reply.Held(parseLockRecord(rawReply), parseNumber(rawReply, 4));
            case "OBSERVED" ->
                new Reply.Observed(parseLockRecord(rawReply), parseNumber(rawReply, 4), (int) parseNumber(rawReply, 5));
            case "LISTED" -> parseRoster(rawReply);
            case "STALE" -> new Reply.Stale();
            case "GONE" -> new Reply.Gone();
            case "OVERTAKEN" -> new Reply.Overtaken(parseNumber(rawReply, 1));
            case "ADMITTED" ->
                new Reply.Admitted(stringAt(rawReply, 1), stringAt(rawReply, 2), parseNumber(rawReply, 3));
            case "FORGOTTEN" ->
                new Reply.PossibleDataLoss(
                        stringAt(rawReply, 1),
                        stringAt(rawReply, 2),
                        stringAt(rawReply, 3),
                        parseNumber(rawReply, 4),
                        stringAt(rawReply, 5).equals("1"));
            default -> new Reply.NoVote(Failures.explainRefusal(stringAt(rawReply, 1)));
        };
    }

    private static Reply parseRoster(List<?> rawReply) {
        Map<String, Long> entries = new TreeMap<>();
        for (int at = 1; at < rawReply.size(); at += 2) {
            entries.put(stringAt(rawReply, at), parseNumber(rawReply, at + 1));
        }
        return new Reply.Listed(entries);
    }

    /**
     * The status words, such as {@code GRANTED}, with which a Lua script's reply to this request may begin. A plain
     * success is an integer instead, and has no such word.
     */
    private static List<String> allowedReplyKinds(Request request) {
        return switch (request) {
            case Request.Acquire _ -> List.of("GRANTED", "HELD", "STALE", "REFUSED");
            case Request.Renew _ -> List.of("HELD", "STALE", "REFUSED");
            case Request.Commit _ -> List.of("OVERTAKEN", "STALE", "GONE");
            case Request.Release _, Request.Keep _ -> List.of("GONE");
            case Request.Observe _ -> List.of("OBSERVED");
            case Request.Register _ -> List.of("LISTED");
            case Request.Withdraw _ -> List.of();
            case Request.Status _ -> List.of("ADMITTED", "FORGOTTEN", "REFUSED");
            case Request.Readmit _, Request.Admit _ -> List.of("REFUSED");
        };
    }

    /** Parses the reply to a probe of an external node, in a set with the given number of nodes. */
    static ProbeResult parseProbeReply(String run, List<?> rawReply, int nodes) {
        Reply status = parse(new Request.Status(""), (List<?>) rawReply.getFirst());
        if (status instanceof Reply.NoVote) {
            return ProbeResult.refused(run, status);
        }
        Set<Integer> inUse =
                splitAtCommas(stringAt(rawReply, 2)).map(Integer::valueOf).collect(Collectors.toSet());
        Set<String> confirmedClusters = splitAtCommas(stringAt(rawReply, 3)).collect(Collectors.toSet());
        return new ProbeResult(run, status, parseMembers(stringAt(rawReply, 1), nodes), inUse, confirmedClusters);
    }

    /**
     * Parses an external Redis node's list of the servers that belong to its node set. The text is empty until the node
     * is first probed.
     */
    static Members parseMembers(String text, int nodes) {
        List<Member> members = text.isEmpty()
                ? Collections.nCopies(nodes, Member.UNRECORDED)
                : splitAtCommas(text)
                        .map(member -> member.split("\\.", 2))
                        .map(parts -> new Member(parseNumber(parts[0]), parts[1]))
                        .toList();
        if (members.size() != nodes) {
            throw new IllegalStateException("its node set has " + members.size() + " Redis nodes, not " + nodes
                    + "; use the same list everywhere");
        }
        return new Members(members);
    }

    private static Stream<String> splitAtCommas(String text) {
        return text.isEmpty() ? Stream.empty() : Stream.of(text.split(",", -1));
    }

    /**
     * Parses the lock entry in a Pub/Sub notification. Returns empty for malformed text, because any client can publish
     * anything.
     */
    static Optional<Reply.Observed> parseNotification(List<?> message) {
        try {
            String[] fields = stringAt(message, 2).split(" ", -1);
            LockRecord record = parseLockRecord(fields[1], fields[2], fields[3]);
            return Optional.of(new Reply.Observed(record, parseNumber(fields[0]), 0));
        } catch (RuntimeException _) {
            return Optional.empty();
        }
    }

    private static LockRecord parseLockRecord(List<?> rawReply) {
        return parseLockRecord(stringAt(rawReply, 1), stringAt(rawReply, 2), stringAt(rawReply, 3));
    }

    private static LockRecord parseLockRecord(String attempt, String sequenceNumber, String leaseMillis) {
        if (attempt.isEmpty()) {
            throw new IllegalArgumentException("a lock's entry without an attempt");
        }
        return new LockRecord(attempt, parseNumber(sequenceNumber), parseNumber(leaseMillis));
    }

    public static String stringAt(List<?> rawReply, int index) {
        return switch (rawReply.get(index)) {
            case byte[] bytes when bytes.length <= MAX_STRING_BYTES -> new String(bytes, UTF_8);
            case Long number -> number.toString();
            case null, default -> throw new IllegalArgumentException("unexpected answer of a script: " + rawReply);
        };
    }

    private static long parseNumber(List<?> rawReply, int index) {
        return parseNumber(stringAt(rawReply, index));
    }

    private static long parseNumber(String text) {
        long number = Long.parseLong(text);
        if (number < 0 || number >= NUMBER_LIMIT_EXCLUSIVE) {
            throw new IllegalArgumentException("no number of a node: " + number);
        }
        return number;
    }
}
