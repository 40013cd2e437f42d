package dev.holdfast.sidecar;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.LockFile.IdleUntil;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.sidecar.SimulatedPod.Application;
import dev.holdfast.sidecar.SimulatedPod.Sidecar;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UnreachableWatchTest {

    private static final Lock LOCK = Lock.named("web", Duration.ofSeconds(10));
    private static final Duration LONG = Duration.ofMinutes(2);

    private final VirtualNodes nodes = new VirtualNodes(1);

    /** The API server responds to no pod until a test completes this. */
    private final CompletableFuture<Boolean> response = new CompletableFuture<>();

    @Test
    void holderHandsOverOnlyAfterTheOperatorsMark() {
        SimulatedPod holder = start("first", Sidecar.CURRENT, Application.WORKER);
        SimulatedPod standby = start("second", Sidecar.CURRENT, Application.WORKER);
        nodes.advance(LONG);
        assertThat(holder.isWorking()).isTrue();

        mark(holder, LONG);
        nodes.advance(Duration.ofSeconds(3));

        assertThat(holder.isWorking()).isFalse();
        assertThat(standby.isWorking()).isTrue();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            an idle pod would not work instead | CURRENT   | Asked | NEVER_ASKS | false | false
            an idle pod would get the traffic  | CURRENT   | Ready | NEVER_ASKS | false | true
            the other pod is no better         | CURRENT   | Ready | WORKER     | true  | false
            the containers would run on        | WHEN_HELD | Ready | WORKER     | false | false
            """)
    void lockMovesOnlyIfThatHelps(
            String why, Sidecar sidecar, IdleUntil idleUntil, Application other, boolean isOtherMarked, boolean moves) {
        SimulatedPod holder = start("first", sidecar, Application.WORKER);
        SimulatedPod standby = start("second", Sidecar.CURRENT, other);
        holder.priority.setEventThatEndsIdlePriority(Optional.of(idleUntil));
        standby.priority.setEventThatEndsIdlePriority(Optional.of(idleUntil));
        long token = holder.election.term().orElseThrow().fencingToken();

        mark(holder, LONG);
        if (isOtherMarked) {
            mark(standby, LONG);
        }
        nodes.advance(LONG.dividedBy(2));

        assertThat(standby.isHolder()).as(why).isEqualTo(moves);
        assertThat(holder.election
                        .term()
                        .filter(term -> term.fencingToken() == token)
                        .isEmpty())
                .isEqualTo(moves);
    }

    @ParameterizedTest
    @CsvSource({"true, true", "false, false"})
    void standbyGoesLastUntilItsMarkHasEndedAndTheApiServerHasResponded(boolean responds, boolean goesFirst) {
        SimulatedPod holder = start("first", Sidecar.CURRENT, Application.WORKER);
        SimulatedPod early = start("second", Sidecar.CURRENT, Application.WORKER);
        mark(early, Duration.ofSeconds(5));
        if (responds) {
            response.complete(true);
        }
        nodes.advance(LONG);
        SimulatedPod late = start("third", Sidecar.CURRENT, Application.WORKER);

        holder.election.stop();
        nodes.advance(Duration.ofSeconds(12));

        assertThat(early.isWorking()).isEqualTo(goesFirst);
        assertThat(late.isWorking()).isEqualTo(!goesFirst);
    }

    @Test
    void lonePodKeepsItsLockUntilAnotherPodComes() {
        SimulatedPod holder = start("first", Sidecar.CURRENT, Application.WORKER);
        mark(holder, Duration.ofSeconds(5));
        nodes.advance(LONG);
        assertThat(holder.isWorking()).isTrue();

        assertThat(start("second", Sidecar.CURRENT, Application.WORKER).isWorking())
                .isTrue();
    }

    private SimulatedPod start(String name, Sidecar sidecar, Application application) {
        SimulatedPod pod = new SimulatedPod(nodes, name, LOCK, sidecar);
        new UnreachableWatch(
                        pod.engine.unreachableMarksRoster(),
                        () -> response,
                        pod.process,
                        Map.of(LOCK.name(), pod.priority))
                .start();
        pod.run(application);
        nodes.advance(Duration.ofSeconds(15));
        return pod;
    }

    private static void mark(SimulatedPod pod, Duration stays) {
        pod.engine.unreachableMarksRoster().register(LOCK.name(), stays, _ -> {});
    }
}
