package dev.holdfast.sidecar.http.leader;

import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.RequestParams;
import dev.holdfast.sidecar.http.server.WorkerHeaders;
import dev.holdfast.sidecar.mutex.BadRequestException;
import java.util.List;
import java.util.Set;

/**
 * One worker's poll within a request that batches the polls of a client process.
 *
 * @param fencingTokens the fencing tokens of the terms under which the worker is still working
 * @param hasWorkerExited whether the worker has exited after finishing all its work. A worker that has its own event
 *     stream signals this by closing that stream instead
 */
record BatchedPoll(String lock, String workerId, Set<Long> fencingTokens, boolean hasWorkerExited) {

    private static final String EXAMPLE_BODY = "{\"polls\":[{\"lock\":\"payments\",\"worker\":\"a1\"}]}";

    /**
     * Parses all polls in the request body.
     *
     * @throws BadRequestException if any poll is invalid, so that none of them is executed
     */
    static List<BatchedPoll> parseAll(Call call) {
        return RequestParams.parseBody(call, EXAMPLE_BODY, "polls")
                .requiredObjects("polls", "lock", "worker", "fencingToken", "ended")
                .stream()
                .map(BatchedPoll::of)
                .toList();
    }

    private static BatchedPoll of(RequestParams poll) {
        return new BatchedPoll(
                poll.optionalString("lock")
                        .orElseThrow(
                                () -> new BadRequestException("a poll has no lock; send for example " + EXAMPLE_BODY)),
                WorkerHeaders.checkId("worker", poll.optionalString("worker").orElse("")),
                poll.optionalLong("fencingToken").map(Set::of).orElse(Set.of()),
                poll.optionalBoolean("ended").orElse(false));
    }
}
