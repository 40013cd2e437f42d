package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The client clears its own interrupts, and leaves those of the application. The work itself causes each event. */
@Timeout(60)
class InterruptsTest {

    private final Holdfast holdfast = new InMemoryLocks().pod();
    private final AtomicInteger terms = new AtomicInteger();

    @AfterEach
    void end() {
        Thread.interrupted();
        holdfast.close();
    }

    /** As when an executor shuts down during a step that ignores interrupts, and the pod then hands over. */
    private static void interruptAndHandOver(Lease lease, boolean throwsIt) throws InterruptedException {
        Thread.currentThread().interrupt();
        lease.stopGracefully("this pod is handing over");
        if (throwsIt) {
            Thread.sleep(Long.MAX_VALUE);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void interruptBeforeAHandOverEndsTheLeadersRun(boolean throwsIt) {
        assertThatThrownBy(() -> holdfast.leader("reports").run(lease -> {
                    if (terms.incrementAndGet() == 1) {
                        interruptAndHandOver(lease, throwsIt);
                    }
                }))
                .isInstanceOf(InterruptedException.class);

        assertThat(terms).hasValue(1);
    }

    /** As when an executor shuts down while the work flushes in a hand-over. The work swallows both interrupts. */
    @Test
    void interruptDuringAHandOverEndsTheLeadersRun() {
        Thread caller = Thread.currentThread();

        assertThatThrownBy(() -> holdfast.leader("reports").run(lease -> {
                    if (terms.incrementAndGet() == 1) {
                        lease.stopGracefully("this pod is handing over");
                        swallowInterrupt();
                        caller.interrupt();
                        swallowInterrupt();
                    }
                }))
                .isInstanceOf(InterruptedException.class);

        assertThat(terms).hasValue(1);
    }

    @Test
    void interruptedRunKeepsTheLockUntilItsWorkHasEnded() {
        Thread caller = Thread.currentThread();
        AtomicBoolean wasValidAtTheEnd = new AtomicBoolean();

        assertThatThrownBy(() -> holdfast.leader("reports").run(lease -> {
                    caller.interrupt();
                    swallowInterrupt();
                    Thread.sleep(100);
                    wasValidAtTheEnd.set(lease.isHandingOver());
                }))
                .isInstanceOf(InterruptedException.class);

        assertThat(wasValidAtTheEnd).isTrue();
    }

    private static void swallowInterrupt() {
        assertThatThrownBy(new CountDownLatch(1)::await).isInstanceOf(InterruptedException.class);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void interruptBeforeTheLossOfAKeyStaysSet(boolean throwsIt) {
        assertThatThrownBy(() ->
                        holdfast.withKey("orders", "a", Duration.ZERO, lease -> interruptAndHandOver(lease, throwsIt)))
                .isInstanceOf(LeaseLostException.class);

        assertThat(Thread.interrupted()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void interruptForAnInnerKeyIsNotTakenForTheApplications(boolean isKeyFirst) throws Exception {
        holdfast.leader("reports").run(leadership -> {
            if (terms.incrementAndGet() == 1) {
                holdfast.withKey("orders", "a", Duration.ZERO, key -> {
                    (isKeyFirst ? key : leadership).markLost("the sidecar is frozen");
                    (isKeyFirst ? leadership : key).markLost("the sidecar is frozen");
                    Thread.sleep(Long.MAX_VALUE);
                });
            }
        });

        assertThat(terms).hasValue(2);
        assertThat(Thread.interrupted()).isFalse();
    }

    @Test
    void timeoutOfTheWorkReachesTheCaller() {
        TimeoutException own = new TimeoutException();
        Work<TimeoutException> work = _ -> {
            throw own;
        };

        assertThatThrownBy(() -> holdfast.tryWithKey("orders", "a", Duration.ofSeconds(1), work))
                .isSameAs(own);
        assertThatThrownBy(() -> holdfast.leader("reports").run(work)).isSameAs(own);
    }
}
