package dev.holdfast.operator.watches;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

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

        assertThat(watches.haveCaughtUpWith(pinged)).isTrue();
        assertThat(watches.haveCaughtUpWith(now)).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"/api/v1/namespaces/shop/pods, true", "/api/v1/nodes, true", "/api/v1/pods, false"})
    void aForbiddenWatchOfOneNamespaceIsLeftOutUnlessAllWatchesAreDown(String path, boolean isLeftOut) {
        Watches own = new Watches(() -> now);
        own.add(path, () -> false, () -> {});
        pass(60);
        own.onForbidden(path);
        own.add("locks", () -> true, () -> {});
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
        pods.confirm(now);

        assertThat(watches.areCurrent()).isFalse();
        assertThat(watches.canRoute()).isEqualTo(canRoute);
        assertThat(watches.haveCaughtUpWith(now)).isEqualTo(canRoute);
    }
}
