package dev.holdfast.operator.watches;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class WatchesTest {

    private long now = Long.MAX_VALUE;
    private final Watches watches = new Watches(() -> now);
    private final AtomicBoolean isOpen = new AtomicBoolean(true);
    private final Watches.Watch pods = watches.add("pods", isOpen::get, () -> {});

    private void pass(int seconds) {
        now += TimeUnit.SECONDS.toNanos(seconds);
    }

    private Watches.Watch open(String path) {
        return watches.add(path, () -> true, () -> {});
    }

    @Test
    void oneSilentWatchMakesTheCachesStaleEvenBesideAnotherOnItsPath() {
        Watches.Watch other = open("pods");
        pass(7);
        other.confirm(now);
        assertThat(watches.areCurrent()).isFalse();

        pods.confirm(now);
        assertThat(watches.areCurrent()).isTrue();
    }

    @Test
    void aResumedWatchCountsWhenItHasCaughtUp() {
        isOpen.set(false);
        pass(60);
        Watches.Watch resumed = open("pods");
        resumed.confirm(now);
        assertThat(watches.areCurrent()).isFalse();

        pass(1);
        resumed.confirm(now);
        assertThat(watches.areCurrent()).isTrue();
        assertThat(watches.outages()).isEqualTo(1);
    }

    @Test
    void aRoutineRenewalIsNoOutage() {
        pass(2);
        isOpen.set(false);
        pass(1);
        Watches.Watch resumed = open("pods");
        pass(2);
        assertThat(watches.areCurrent()).isTrue();

        resumed.confirm(now);
        assertThat(watches.outages()).isZero();
    }

    @Test
    void aLatePongConfirmsOnlyTheTimeOfItsPing() {
        pass(1);
        long pinged = now;
        pass(1);
        pods.confirm(pinged);

        assertThat(watches.areCurrentAt(pinged)).isTrue();
        assertThat(watches.areCurrentAt(now)).isFalse();
    }

    @Test
    void aForbiddenWatchIsLeftOutUnlessAllWatchesAreDown() {
        isOpen.set(false);
        pass(60);
        watches.onForbidden("pods");
        open("locks");
        assertThat(watches.areCurrent()).isFalse();

        watches.onForbidden("pods");
        assertThat(watches.areCurrent()).isTrue();
    }
}
