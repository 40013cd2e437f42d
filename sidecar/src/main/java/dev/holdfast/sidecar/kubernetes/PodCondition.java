package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.HoldReport;
import dev.holdfast.contract.PodContract;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The content of this pod's condition for a lock.
 *
 * @param reason one of {@link ConditionReasons}
 * @param fencingToken 0 if this pod does not hold the lock
 * @param slot this pod's slot among the lock's holders, from 0 on
 */
record PodCondition(String lock, boolean held, String reason, String message, long fencingToken, int slot) {

    static PodCondition of(Election election) {
        String lock = election.lock();
        return switch (election.leadership()) {
            // This pod leaves the lock's endpoint at once. The election releases the lock when the last promise
            // expires.
            case Leadership.Leading _ when !election.mayLead() -> notHeld(lock, "hands over: " + whyNot(election));
            case Leadership.Leading leading -> held(lock, leading.slot(), leading.fencingToken());
            // Whatever else keeps it from the lock, because the operator must learn when the pause has ended here.
            case Leadership.Following _, Leadership.NoQuorum _, Leadership.Starting _
            when election.isSuspended() ->
                new PodCondition(
                        lock,
                        false,
                        ConditionReasons.SUSPENDED,
                        "the lock is suspended, so it does not campaign",
                        0,
                        0);
            case Leadership.Following following
            when election.mayLead() -> campaigning(lock, following(following.holder()));
            case Leadership.Following following ->
                notHeld(lock, whyNot(election) + ", so it does not campaign; " + following(following.holder()));
            case Leadership.NoQuorum _ -> withoutQuorum(lock, noQuorum(election));
            case Leadership.Starting _ -> withoutQuorum(lock, "starting: no quorum of nodes has answered yet");
            case Leadership.Stopping _ -> stopping(lock);
        };
    }

    static PodCondition held(String lock, int slot, long fencingToken) {
        String message = new HoldReport(fencingToken, slot).message(lock);
        return new PodCondition(lock, true, ConditionReasons.HELD, message, fencingToken, slot);
    }

    static PodCondition campaigning(String lock, String message) {
        return new PodCondition(lock, false, ConditionReasons.CAMPAIGNING, message, 0, 0);
    }

    static PodCondition stopping(String lock) {
        return notHeld(lock, "stopping");
    }

    private static PodCondition notHeld(String lock, String message) {
        return new PodCondition(lock, false, ConditionReasons.NOT_HELD, message, 0, 0);
    }

    private static PodCondition withoutQuorum(String lock, String message) {
        return new PodCondition(lock, false, ConditionReasons.NO_QUORUM, message, 0, 0);
    }

    private static String whyNot(Election election) {
        return election.unmet().contains(Election.Condition.IN_ORDER)
                ? "it does not hold an earlier lock"
                : "its application is not healthy or does not run";
    }

    private static String following(Optional<Holder> holder) {
        return holder.map(one -> "follows pod " + one.pod()).orElse("no pod holds it");
    }

    private static String noQuorum(Election election) {
        long voting = election.nodes().stream()
                .filter(node -> node.state() == NodeStatus.State.VOTING)
                .count();
        return "no quorum: " + voting + " of " + election.nodes().size() + " nodes, " + election.quorum() + " needed";
    }

    /** The annotation that this pod has while it holds the lock. The operator reads the token and the slot from it. */
    String annotation() {
        return PodContract.fencingTokenAnnotation(lock);
    }

    /** The value of the annotation; null if this pod does not hold the lock. */
    @Nullable
    String annotated() {
        return held ? new HoldReport(fencingToken, slot).annotation() : null;
    }

    /** @param since when {@code held} last changed */
    JsonObject json(Instant since) {
        return new JsonObject()
                .put("type", PodContract.conditionType(lock))
                .put("status", held ? "True" : "False")
                .put("reason", reason)
                .put("message", message)
                .put("lastTransitionTime", since.truncatedTo(ChronoUnit.SECONDS).toString());
    }
}
