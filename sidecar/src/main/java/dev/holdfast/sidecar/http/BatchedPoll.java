package dev.holdfast.sidecar.http;

import dev.holdfast.sidecar.request.BadRequestException;
import java.util.List;
import java.util.Set;

/**
 * What one worker says in a request of its process.
 *
 * @param tokens of the terms under which it still works
 * @param hasEnded whether it has ended after all its work, which replaces the close of a dedicated connection
 */
record BatchedPoll(String lock, String worker, Set<Long> tokens, boolean hasEnded) {

    private static final String EXAMPLE = "{\"polls\":[{\"lock\":\"payments\",\"worker\":\"a1\"}]}";

    /** @throws BadRequestException if any poll is invalid, so that none of them runs */
    static List<BatchedPoll> allOf(Call call) {
        return Input.ofBody(call, EXAMPLE, "polls").objects("polls", "lock", "worker", "fencingToken", "ended").stream()
                .map(BatchedPoll::of)
                .toList();
    }

    private static BatchedPoll of(Input poll) {
        return new BatchedPoll(
                poll.text("lock")
                        .orElseThrow(() -> new BadRequestException("a poll has no lock; send for example " + EXAMPLE)),
                WorkerHeaders.checkId("worker", poll.text("worker").orElse("")),
                poll.number("fencingToken").map(Set::of).orElse(Set.of()),
                poll.truth("ended").orElse(false));
    }
}
