package dev.holdfast.operator.watches;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class WatchTrackerTest {

    private long now = Long.MAX_VALUE;
    private final WatchTracker watchTracker = new WatchTracker(() -> now);
    private final AtomicBoolean isOpen = new AtomicBoolean(true);
    private final WatchTracker.TrackedWatch pods = watchTracker.register("pods", isOpen::get, () -> {});

    private void pass(int seconds) {
        now += TimeUnit.SECONDS.toNanos(seconds);
    }

    private WatchTracker.TrackedWatch open(String path) {
        return watchTracker.register(path, () -> true, () -> {});
    }

    @Test
    void oneSilentWatchMakesTheCachesStaleEvenBesideAnotherOnItsPath() {
        WatchTracker.TrackedWatch other = open("pods");
        pass(7);
        other.confirmDeliveredUpTo(now);
        assertThat(watchTracker.areCurrent()).isFalse();

        pods.confirmDeliveredUpTo(now);
        assertThat(watchTracker.areCurrent()).isTrue();
    }

    @Test
    void aResumedWatchCountsWhenItHasCaughtUp() {
        isOpen.set(false);
        pass(60);
        WatchTracker.TrackedWatch resumed = open("pods");
        resumed.confirmDeliveredUpTo(now);
        assertThat(watchTracker.areCurrent()).isFalse();

        pass(1);
        resumed.confirmDeliveredUpTo(now);
        assertThat(watchTracker.areCurrent()).isTrue();
        assertThat(watchTracker.recoveredOutageCount()).isEqualTo(1);
    }

    @Test
    void aRoutineRenewalIsNoOutage() {
        pass(2);
        isOpen.set(false);
        pass(1);
        WatchTracker.TrackedWatch resumed = open("pods");
        pass(2);
        assertThat(watchTracker.areCurrent()).isTrue();

        resumed.confirmDeliveredUpTo(now);
        assertThat(watchTracker.recoveredOutageCount()).isZero();
    }

    @Test
    void aLatePongConfirmsOnlyTheTimeOfItsPing() {
        pass(1);
        long pinged = now;
        pass(1);
        pods.confirmDeliveredUpTo(pinged);

        assertThat(watchTracker.haveDeliveredEventsUpTo(pinged)).isTrue();
        assertThat(watchTracker.haveDeliveredEventsUpTo(now)).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"/api/v1/namespaces/shop/pods, true", "/api/v1/nodes, true", "/api/v1/pods, false"})
    void aForbiddenWatchOfOneNamespaceIsLeftOutUnlessAllWatchesAreDown(String path, boolean isLeftOut) {
        WatchTracker own = new WatchTracker(() -> now);
        own.register(path, () -> false, () -> {});
        pass(60);
        own.onForbidden(path);
        own.register("locks", () -> true, () -> {});
        assertThat(own.areCurrent()).isFalse();

        own.onForbidden(path);
        assertThat(own.areCurrent()).isEqualTo(isLeftOut);
    }

    @ParameterizedTest
    @CsvSource({
        "/api/v1/secrets, true",
        "/apis/holdfast.dev/v1alpha1/redisnodesets, true",
        "/api/v1/namespaces/pods/secrets, true",
        "/api/v1/pods, false",
        "/api/v1/namespaces/shop/services, false",
        "/apis/discovery.k8s.io/v1/endpointslices, false",
        "/apis/holdfast.dev/v1alpha1/distributedlocks, false"
    })
    void routingAndANewLeaderWaitOnlyForTheWatchesThatRoutingReads(String broken, boolean canRoute) {
        open(broken);
        pass(7);
        pods.confirmDeliveredUpTo(now);

        assertThat(watchTracker.areCurrent()).isFalse();
        assertThat(watchTracker.areWatchesForRoutingCurrent()).isEqualTo(canRoute);
        assertThat(watchTracker.haveDeliveredEventsUpTo(now)).isEqualTo(canRoute);
    }
}
