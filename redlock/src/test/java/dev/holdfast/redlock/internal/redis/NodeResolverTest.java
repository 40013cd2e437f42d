package dev.holdfast.redlock.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.internal.redis.NodeResolver.NoResponseException;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(30)
class NodeResolverTest {
    private static final InetAddress KNOWN = InetAddress.ofLiteral("127.0.0.2");
    private static final InetAddress FROM_DNS = InetAddress.ofLiteral("127.0.0.3");
    private static final Endpoint NODE = new Endpoint("node", 6379, Optional.of("node-ip"));
    private static final String NO_RESPONSE = ": Temporary failure in name resolution";
    private static final String NO_SUCH_NAME = ": Name or service not known";

    private volatile Optional<InetAddress> known = Optional.of(KNOWN);
    private volatile Optional<String> failure = Optional.empty();
    private final CompletableFuture<Void> thaw = new CompletableFuture<>();
    private final AtomicInteger lookups = new AtomicInteger();
    private final NodeResolver resolver = new NodeResolver(_ -> known, this::lookUp, Duration.ofMinutes(1));
    private final NodeResolver frozen = new NodeResolver(
            _ -> known,
            name -> {
                lookups.incrementAndGet();
                thaw.join();
                return lookUp(name);
            },
            Duration.ofMillis(10));

    private InetAddress[] lookUp(String name) throws UnknownHostException {
        if (failure.isPresent()) {
            throw new UnknownHostException(name + failure.get());
        }
        return new InetAddress[] {FROM_DNS};
    }

    private List<InetAddress> resolveWith(String message) throws UnknownHostException {
        failure = Optional.of(message);
        return resolver.resolve(NODE, "node-ip");
    }

    @Test
    void responseOfDnsComesFirst() throws Exception {
        assertThat(resolver.resolve(NODE, "node-ip")).containsExactly(FROM_DNS);
    }

    @ParameterizedTest
    @ValueSource(strings = {NO_RESPONSE, ": Try again"})
    void knownAddressIsUsedWithoutAResponseAlsoWhenJavaRepeatsTheFailure(String message) throws Exception {
        assertThat(resolveWith(message)).containsExactly(KNOWN);
        assertThat(resolveWith("")).containsExactly(KNOWN);
    }

    @ParameterizedTest
    @ValueSource(strings = {NO_SUCH_NAME, ": Nom ou service inconnu", ""})
    void addressIsNotUsedAfterNoSuchNameUntilTheNameExistsAgain(String message) throws Exception {
        assertThatThrownBy(() -> resolveWith(message)).isExactlyInstanceOf(UnknownHostException.class);
        assertThatThrownBy(() -> resolveWith("")).isExactlyInstanceOf(UnknownHostException.class);
        for (int attempt = 0; attempt < 2; attempt++) {
            assertThatThrownBy(() -> resolveWith(NO_RESPONSE)).isInstanceOf(NoResponseException.class);
        }

        failure = Optional.empty();
        resolver.resolve(NODE, "node-ip");

        assertThat(resolveWith(NO_RESPONSE)).containsExactly(KNOWN);
    }

    @Test
    void newAddressIsUsedAfterTheOldOneWasDenied() throws Exception {
        assertThatThrownBy(() -> resolveWith(NO_SUCH_NAME)).isInstanceOf(UnknownHostException.class);

        known = Optional.of(InetAddress.ofLiteral("127.0.0.4"));

        assertThat(resolveWith(NO_RESPONSE)).containsExactly(known.get());
    }

    /** A headless Service has no address while its pod is replaced. */
    @Test
    void onlyTheFallbackHostHasTheAddressAndCanDenyIt() throws Exception {
        failure = Optional.of(NO_SUCH_NAME);
        assertThatThrownBy(() -> resolver.resolve(NODE, "node")).isExactlyInstanceOf(UnknownHostException.class);
        failure = Optional.of(NO_RESPONSE);
        assertThatThrownBy(() -> resolver.resolve(NODE, "node")).isInstanceOf(NoResponseException.class);

        assertThat(resolver.resolve(NODE, "node-ip")).containsExactly(KNOWN);
        assertThat(resolver.resolve(new Endpoint("alone", 6379), "alone")).containsExactly(KNOWN);
    }

    /** The cluster's zone has no address for a Pending pod. A relative name also goes to other zones, which may not respond. */
    @Test
    void serviceWithoutAKnownAddressIsLookedUpOnlyInTheZoneOfTheCluster() {
        Endpoint external = new Endpoint("redis.shop.svc", 6379);
        Endpoint service = external.withFallback(_ -> Optional.of("redis-ip.shop.svc"));
        ClusterDomain domain = new ClusterDomain(Optional.of("kube.test"));
        NodeResolver.Dns dns = name -> {
            throw new UnknownHostException(name + (name.endsWith(".kube.test.") ? NO_SUCH_NAME : NO_RESPONSE));
        };
        NodeResolver inCluster = new NodeResolver(_ -> Optional.empty(), domain, dns, Duration.ofMinutes(1));

        assertThatThrownBy(() -> inCluster.resolve(service, service.host()))
                .isExactlyInstanceOf(UnknownHostException.class);
        assertThatThrownBy(() -> inCluster.resolve(external, external.host())).isInstanceOf(NoResponseException.class);
    }

    @Test
    void connectionsShareOneLookupWhileDnsIsFrozen() throws Exception {
        for (int connection = 0; connection < 5; connection++) {
            assertThat(frozen.resolve(NODE, "node-ip")).containsExactly(KNOWN);
        }

        Awaitility.await().until(() -> lookups.get() > 0);
        assertThat(lookups).hasValue(1);
        assertThat(frozen.isBlockedOnDns(NODE)).isFalse();
        thaw.complete(null);
    }

    @Test
    void statusOfANodeBlamesAFrozenDns() {
        known = Optional.empty();
        NodeSet set =
                NodeSet.managed("set", "uid", List.of(NODE), Duration.ofSeconds(1), false, NodeSet.Security.none());

        try (InternalRedlock redlock = RedisEngines.open(
                        set, Optional.of(frozen), "pod", new SystemEnvironment(), RedlockObserver.NONE)
                .start()) {
            Awaitility.await()
                    .untilAsserted(
                            () -> assertThat(redlock.nodeStatus().getFirst().reason())
                                    .isEqualTo("DNS gives no response for its name"));
            assertThat(redlock.failureCauses()).containsExactly(FailureCause.NO_DNS_RESPONSE);
        }
        failure = Optional.of(NO_RESPONSE);
        thaw.complete(null);
    }

    @Test
    void releasedRecordPatternOfAnEndpointStillCompiles() {
        Object node = new NodeSet.Endpoint("redis", 6379);

        assertThat(node instanceof NodeSet.Endpoint(String host, int port, var _) ? host + ":" + port : "")
                .isEqualTo("redis:6379");
    }

    @Test
    void slowDnsIsAwaitedIfNoAddressIsKnown() throws Exception {
        known = Optional.empty();
        var resolved = new FutureTask<>(() -> frozen.resolve(NODE, "node"));
        Thread.ofVirtual().start(resolved);
        Awaitility.await().until(() -> frozen.isBlockedOnDns(NODE));

        thaw.complete(null);

        assertThat(resolved.get()).containsExactly(FROM_DNS);
        assertThat(frozen.isBlockedOnDns(NODE)).isFalse();
    }
}
