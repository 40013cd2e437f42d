package dev.holdfast.redlock.internal.election;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Elections with several holders, while their number changes. Uses four pods on real nodes. */
@Timeout(60)
class SeveralLeadersTest {

    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Duration PATIENCE = Duration.ofSeconds(15);
    private static final Lock TWO = Lock.named("reports", LEASE).withHolders(2);

    private final RedisCluster cluster = new RedisCluster(3, LEASE);
    private final List<Election> pods = IntStream.range(0, 4)
            .mapToObj(pod -> new Election(cluster.client("pod-" + pod), TWO))
            .toList();
    private final List<ElectionEvent> events = new CopyOnWriteArrayList<>();

    SeveralLeadersTest() throws Exception {}

    @BeforeEach
    void start() {
        pods.forEach(pod -> {
            pod.observe(events::add);
            pod.start();
        });
        awaitLeaders(2);
    }

    @AfterEach
    void stop() throws Exception {
        pods.forEach(Election::close);
        cluster.close();
    }

    private List<Leadership.Leading> leading() {
        return pods.stream()
                .map(Election::leadership)
                .filter(Leadership.Leading.class::isInstance)
                .map(Leadership.Leading.class::cast)
                .toList();
    }

    private void awaitLeaders(int number) {
        await().atMost(PATIENCE).until(() -> leading().size() == number);
    }

    @Test
    void nextPodAcquiresTheSlotOfAPodThatResigns() {
        assertThat(leading()).extracting(Leadership.Leading::slot).containsExactlyInAnyOrder(0, 1);
        Leadership.Leading first = leading().getFirst();

        pods.forEach(pod -> pod.resign(first.fencingToken(), java.util.Optional.of(PATIENCE))
                .join());

        awaitLeaders(2);
        assertThat(leading()).extracting(Leadership.Leading::slot).containsExactlyInAnyOrder(0, 1);
        assertThat(leading()).extracting(Leadership.Leading::fencingToken).doesNotContain(first.fencingToken());
    }

    @Test
    void holderOfARemovedSlotHandsOver() {
        Leadership.Leading stays = leading().stream()
                .filter(leader -> leader.slot() == 0)
                .findAny()
                .orElseThrow();
        Leadership.Leading goes = leading().stream()
                .filter(leader -> leader.slot() == 1)
                .findAny()
                .orElseThrow();

        pods.forEach(pod -> pod.change(TWO.withHolders(1)));

        awaitLeaders(1);
        assertThat(leading().getFirst().fencingToken()).isEqualTo(stays.fencingToken());
        assertThat(events).contains(new ElectionEvent.Lost(goes.fencingToken(), Reason.FEWER_HOLDERS));
    }

    @Test
    void additionalHolderBeginsWithoutStoppingOthers() {
        List<Long> before =
                leading().stream().map(Leadership.Leading::fencingToken).toList();

        pods.forEach(pod -> pod.change(TWO.withHolders(3)));

        awaitLeaders(3);
        assertThat(leading()).extracting(Leadership.Leading::fencingToken).containsAll(before);
        assertThat(events).noneMatch(ElectionEvent.Lost.class::isInstance);
    }
}
