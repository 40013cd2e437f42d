package dev.holdfast.e2e;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.e2e.Leaders.Leader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The calls of one client to a leader's Service, in order. Each call starts after the response to the previous one, so
 * the order of responses is certain and does not depend on the pods' clocks.
 */
record CallLog(List<Call> calls) {

    private static final int FIELD_COUNT = 5;
    private static final String NO_STATUS = "-";
    private static final int OK = 200;

    /**
     * One call.
     *
     * @param startMillis in milliseconds of the client's monotonic clock
     * @param endMillis in milliseconds of the same clock
     * @param leader the pod that answered as the leader; null if there was no answer, or the pod does not lead
     */
    record Call(
            long startMillis,
            long endMillis,
            int status,
            @Nullable Leader leader) {}

    /** Reads the calls of service-caller.pl to one of its targets. */
    static CallLog parse(Stream<String> lines, String target) {
        return new CallLog(lines.map(CallLog::fields)
                .filter(fields -> fields[0].equals(target))
                .map(CallLog::call)
                .toList());
    }

    private static String[] fields(String line) {
        String[] fields = line.split(" ", FIELD_COUNT);
        if (fields.length < FIELD_COUNT) {
            throw new IllegalArgumentException("not a call: " + line);
        }
        return fields;
    }

    private static Call call(String[] fields) {
        long began = Long.parseLong(fields[1]);
        long ended = Long.parseLong(fields[2]);
        if (fields[3].equals(NO_STATUS)) {
            return new Call(began, ended, 0, null);
        }
        JsonNode body = Kube.json(fields[4]);
        Leader leader = body.path("leads").asBoolean()
                ? new Leader(
                        body.path("pod").asText(), body.path("fencingToken").asLong())
                : null;
        return new Call(began, ended, Integer.parseInt(fields[3]), leader);
    }

    /** Returns how many calls were answered with status 200. */
    long successCount() {
        return calls.stream().filter(call -> call.status == OK).count();
    }

    Leaders leaders() {
        return Leaders.of(callsServedByLeader().map(Call::leader).toList());
    }

    int handovers() {
        return Math.max(0, leaders().inOrder().size() - 1);
    }

    List<String> violations() {
        return leaders().violations();
    }

    /** Returns the longest time without an answer of a leader, from the first such answer to the end of the log. */
    Duration longestGap() {
        List<Long> answered =
                new ArrayList<>(callsServedByLeader().map(Call::endMillis).toList());
        if (answered.isEmpty()) {
            throw new IllegalStateException("no leader ever answered in " + calls.size() + " calls");
        }
        answered.add(calls.getLast().endMillis);
        long longest = 0;
        for (int i = 1; i < answered.size(); i++) {
            longest = Math.max(longest, answered.get(i) - answered.get(i - 1));
        }
        return Duration.ofMillis(longest);
    }

    /** Returns when a leader with a greater token first answered, by the client's clock. Returns null if none did. */
    @Nullable
    Long firstResponseAfterToken(long token) {
        return callsServedByLeader()
                .filter(call -> Objects.requireNonNull(call.leader).token() > token)
                .map(Call::endMillis)
                .findFirst()
                .orElse(null);
    }

    /** Returns the leader that answered the last call, or null. */
    @Nullable
    Leader lastLeader() {
        return calls.isEmpty() ? null : calls.getLast().leader;
    }

    /** Returns the log without its first calls. */
    CallLog skipFirst(int count) {
        return new CallLog(calls.subList(Math.min(count, calls.size()), calls.size()));
    }

    private Stream<Call> callsServedByLeader() {
        return calls.stream().filter(call -> Objects.nonNull(call.leader));
    }
}
