package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.client.Sidecar.Response.Held;
import dev.holdfast.client.Sidecar.Response.NotHeld;
import dev.holdfast.client.Sidecar.WaitOptions;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that the locks for users' tests behave like real ones. */
class InMemoryLocksTest extends HoldfastContract {

    private final InMemoryLocks locks = new InMemoryLocks();
    private final Holdfast one = locks.pod();
    private final Holdfast other = locks.pod();

    @Override
    Holdfast one() {
        return one;
    }

    @Override
    Holdfast other() {
        return other;
    }

    @Override
    Holdfast another() {
        return locks.pod();
    }

    @Override
    void handOver(String lock) {
        locks.handOver(lock);
    }

    /** A key that renewals leave out would expire during long work, and another pod could then take it. */
    @ParameterizedTest
    @ValueSource(strings = {"from", "to"})
    void renewalOfSeveralKeysReachesEachKey(String key) throws Exception {
        Sidecar sidecar = locks.newSidecar();
        Held all = (Held) sidecar.acquireAll("orders", List.of("from", "to"), WaitOptions.atMost(Duration.ZERO))
                .get();
        assertThat(sidecar.renew("orders", all).get()).isInstanceOf(Held.class);

        long token = Objects.requireNonNull(all.fencingTokens().get(key));
        Held part = new Held(key, token, 0, Duration.ZERO, Duration.ZERO, false);
        sidecar.release("orders", part, Duration.ZERO).get();

        assertThat(sidecar.renew("orders", all).get()).isInstanceOf(NotHeld.class);
    }

    @Test
    void laterRequestOfACallGetsThePlaceOfItsFirst() throws Exception {
        Sidecar sidecar = locks.newSidecar();
        Held holder =
                (Held) sidecar.acquire("orders", "k", WaitOptions.atMost(LONG)).get();
        var newcomer = sidecar.acquire("orders", "k", WaitOptions.atMost(LONG));
        var returning = sidecar.acquire("orders", "k", WaitOptions.atMost(LONG).afterWaiting(Duration.ofMinutes(5)));

        sidecar.release("orders", holder, Duration.ZERO).get();

        assertThat(returning).isCompleted();
        assertThat(newcomer).isNotDone();
    }
}
