package dev.holdfast.redlock.internal.election;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.internal.InternalRedlock;
import java.time.Duration;

/** A bug that a mutation test injects into the real {@link ElectionState}, by replacing one of its steps. */
public enum ElectionFault {
    NONE,
    RELEASES_BEFORE_LISTENERS_END,
    CAMPAIGNS_BEFORE_RELEASE_ENDS,
    IGNORES_HAND_OVER;

    ElectionState createWithFault(InternalRedlock redlock, Lock lock, ElectionDriver driver) {
        return switch (this) {
            case NONE -> new ElectionState(redlock, lock, driver);
            case RELEASES_BEFORE_LISTENERS_END ->
                new ElectionState(redlock, lock, driver) {
                    @Override
                    void onValidityEnded(Term term) {
                        endTerm(term, term.requestedEndReason().orElseThrow());
                        onListenersFinished(term);
                    }
                };
            case CAMPAIGNS_BEFORE_RELEASE_ENDS ->
                new ElectionState(redlock, lock, driver) {
                    @Override
                    void onListenersFinished(Term term) {
                        term.lease.release(term.successor(), term.releaseKind());
                        onReleaseFinished(term);
                    }
                };
            case IGNORES_HAND_OVER ->
                new ElectionState(redlock, lock, driver) {
                    @Override
                    boolean handOver(Reason reason, String successor, Duration standDownFor) {
                        return reason == Reason.HANDED_OVER || super.handOver(reason, successor, standDownFor);
                    }
                };
        };
    }
}
