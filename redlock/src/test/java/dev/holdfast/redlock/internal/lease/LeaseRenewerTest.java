package dev.holdfast.redlock.internal.lease;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Counts the renewals that one node gets until just before the second round, and times the warning if they fail. */
class LeaseRenewerTest {
    private static final Duration LEASE = Duration.ofSeconds(12);
    private static final Duration BEFORE_SECOND_ROUND = Duration.ofMillis(7900);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();
    private final List<Request> requests = new ArrayList<>();
    private final List<LeaseEvent> events = new ArrayList<>();

    @BeforeEach
    void acquire() {
        acquireAsync(nodes.client("holder", LEASE), Lock.named("payments", LEASE), Duration.ZERO, events::add);
        nodes.advance(VirtualNodes.ROUND_TRIP.multipliedBy(20));
        nodes.server(0).onCall(requests::addAll);
    }

    @Test
    void renewalThatHasTimedOutIsRepeated() {
        nodes.server(0).reachable(false);

        nodes.advance(BEFORE_SECOND_ROUND);

        assertThat(requests).filteredOn(Request.Renew.class::isInstance).hasSize(3);
    }

    @Test
    void renewalWhoseReplyIsStillAwaitedIsNot() {
        nodes.delayRequests(true);

        nodes.advance(BEFORE_SECOND_ROUND);

        assertThat(requests).filteredOn(Request.Renew.class::isInstance).hasSize(1);
    }

    @Test
    void holderWithoutAQuorumIsWarnedWhileItHasTimeToStop() {
        nodes.server(0).reachable(false);
        nodes.server(1).reachable(false);

        nodes.advance(LEASE);

        assertThat(events)
                .first()
                .isInstanceOfSatisfying(
                        LeaseEvent.AtRisk.class,
                        risk -> assertThat(risk.validFor()).isBetween(LEASE.dividedBy(3), LEASE.dividedBy(2)));
    }
}
