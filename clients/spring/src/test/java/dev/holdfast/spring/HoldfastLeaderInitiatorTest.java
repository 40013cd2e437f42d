package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.Signals;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.BufferedReader;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.integration.leader.event.AbstractLeaderEvent;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.integration.leader.event.OnRevokedEvent;

/** Runs two applications that elect a leader. The old leader must be revoked before the new one is granted. */
@Timeout(60)
class HoldfastLeaderInitiatorTest {

    private static final Duration LEASE = Duration.ofSeconds(3);

    private final BlockingQueue<Event> events = new LinkedBlockingQueue<>();

    private record Event(Pod pod, String name, long at) {}

    /** A sidecar and its application, each in its own process. */
    private final class Pod implements AutoCloseable {

        private final SidecarProcess sidecar;
        private Process application;

        Pod(String name, RedisCluster cluster) throws IOException {
            sidecar = new SidecarProcess(
                    name,
                    "reports",
                    cluster.set().maxLease(),
                    cluster.set(),
                    cluster.set().nodes(),
                    Map.of(),
                    List.of());
            application = start();
        }

        /** Starts the application. After a crash, the test calls this again, as the kubelet would. */
        Process start() throws IOException {
            Process started = CommandLine.java(
                            "-XX:-UsePerfData", "-cp", Jdk.classPath(), CandidateMain.class.getName())
                    .env("HOLDFAST_URL", sidecar.baseUrl())
                    .redirectErrors(ProcessBuilder.Redirect.DISCARD)
                    .start();
            Thread.ofVirtual().start(() -> read(started));
            return started;
        }

        private void read(Process started) {
            try (BufferedReader output = started.inputReader()) {
                for (String line = output.readLine(); line != null; line = output.readLine()) {
                    String[] words = line.split(" ", -1);
                    events.add(new Event(this, words[0], Long.parseLong(words[1])));
                }
            } catch (IOException e) {
                // The process was killed.
            }
        }

        @Override
        public void close() {
            application.destroyForcibly();
            sidecar.close();
        }
    }

    static Stream<Arguments> faults() {
        return Stream.of(
                Arguments.of("sidecar", "KILL"),
                Arguments.of("application", "TERM"),
                Arguments.of("sidecar", "STOP"),
                Arguments.of("sidecar", "TERM"));
    }

    @Tag("slice-java-libraries")
    @ParameterizedTest
    @MethodSource("faults")
    void oldLeaderIsRevokedBeforeTheNewOneIsGranted(String victim, String signal) throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                Pod a = new Pod("pod-a", cluster);
                Pod b = new Pod("pod-b", cluster)) {
            Event first = next("OnGrantedEvent", a, b);
            if (victim.equals("sidecar")) {
                first.pod().sidecar.signal(signal);
            } else {
                Signals.send(signal, first.pod().application);
            }

            // Each application has its own thread that reads its events, so they arrive in any order.
            assertThat(Stream.of(events.take(), events.take()).sorted(Comparator.comparingLong(Event::at)))
                    .extracting(Event::name, Event::pod)
                    .containsExactly(
                            tuple("OnRevokedEvent", first.pod()), tuple("OnGrantedEvent", first.pod() == a ? b : a));
        }
    }

    /** It must be back within its validity, so its lease is longer than the start of a JVM. */
    @Tag("slice-java-libraries")
    @Test
    void restartedApplicationStillLeads() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, Duration.ofSeconds(15));
                Pod a = new Pod("pod-a", cluster);
                Pod b = new Pod("pod-b", cluster)) {
            Pod leader = next("OnGrantedEvent", a, b).pod();
            Signals.send("KILL", leader.application);
            leader.application.waitFor();
            leader.application = leader.start();

            next("OnGrantedEvent", leader);
        }
    }

    @Tag("slice-java-libraries")
    @Test
    void frozenApplicationLosesTheLockToItsStandby() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                Pod a = new Pod("pod-a", cluster);
                Pod b = new Pod("pod-b", cluster)) {
            Pod leader = next("OnGrantedEvent", a, b).pod();

            Signals.send("STOP", leader.application);

            next("OnGrantedEvent", leader == a ? b : a);
            Signals.sendIfAlive("CONT", leader.application);
            next("OnRevokedEvent", leader);
        }
    }

    /** Many applications exit when they no longer lead. */
    @Test
    void listenerCanStopTheElection() throws Exception {
        InMemoryLocks locks = new InMemoryLocks();
        BlockingQueue<Object> published = new LinkedBlockingQueue<>();
        HoldfastLeaderInitiator initiator = new HoldfastLeaderInitiator(locks.pod(), "reports", event -> {
            published.add(event);
            if (event instanceof OnRevokedEvent revoked) {
                ((HoldfastLeaderInitiator) revoked.getSource()).stop();
            }
        });
        initiator.start();
        assertThat(published.take()).isInstanceOf(OnGrantedEvent.class);

        locks.handOver("reports");

        locks.pod().leader("reports").run(lease -> {});
        assertThat(published.take()).isInstanceOf(OnRevokedEvent.class);
        assertThat(published.poll(1, TimeUnit.SECONDS)).isNull();
        assertThat(initiator.isRunning()).isFalse();
    }

    /** Otherwise Spring would close the application while a listener still stops its work. */
    @Test
    void runsUntilTheListenersHaveReturned() throws Exception {
        CountDownLatch granted = new CountDownLatch(1);
        CountDownLatch revoked = new CountDownLatch(1);
        CompletableFuture<Void> workHasEnded = new CompletableFuture<>();
        HoldfastLeaderInitiator initiator = new HoldfastLeaderInitiator(new InMemoryLocks().pod(), "reports", event -> {
            if (event instanceof OnGrantedEvent) {
                granted.countDown();
            } else {
                revoked.countDown();
                workHasEnded.join();
            }
        });
        initiator.start();
        granted.await();

        CountDownLatch stops = new CountDownLatch(2);
        initiator.stop(stops::countDown);
        revoked.await();
        initiator.stop(stops::countDown);

        assertThat(stops.await(200, TimeUnit.MILLISECONDS)).isFalse();
        assertThat(stops.getCount()).isEqualTo(2);
        assertThat(initiator.isRunning()).isTrue();
        workHasEnded.complete(null);
        stops.await();
        assertThat(initiator.isRunning()).isFalse();
    }

    /** The work may need the whole time of a hand-over to end. */
    @Test
    void handoverWaitsForListenersThatEndTheirWork() throws Exception {
        InMemoryLocks locks = new InMemoryLocks();
        CountDownLatch granted = new CountDownLatch(1);
        CountDownLatch revoked = new CountDownLatch(1);
        CountDownLatch workHasEnded = new CountDownLatch(1);
        HoldfastLeaderInitiator initiator = new HoldfastLeaderInitiator(locks.pod(), "reports", event -> {
            if (event instanceof OnGrantedEvent) {
                granted.countDown();
            } else {
                revoked.countDown();
                try {
                    workHasEnded.await();
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            }
        });
        initiator.start();
        granted.await();
        initiator.stop(() -> {});
        revoked.await();

        CompletableFuture<Void> next = CompletableFuture.runAsync(() -> {
            try {
                locks.pod().leader("reports").run(lease -> {});
            } catch (InterruptedException e) {
                throw new CompletionException(e);
            }
        });
        locks.handOver("reports");

        assertThatThrownBy(() -> next.get(1, TimeUnit.SECONDS)).isInstanceOf(TimeoutException.class);
        workHasEnded.countDown();
        next.join();
    }

    @Test
    void listenerCanUseTheInitiatorWhileItStops() throws Exception {
        CountDownLatch granted = new CountDownLatch(1);
        HoldfastLeaderInitiator initiator = new HoldfastLeaderInitiator(new InMemoryLocks().pod(), "reports", event -> {
            granted.countDown();
            ((HoldfastLeaderInitiator) ((AbstractLeaderEvent) event).getSource()).isRunning();
        });
        initiator.start();
        granted.await();

        initiator.stop();

        assertThat(initiator.isRunning()).isFalse();
    }

    /** Otherwise this pod would lead, and do nothing. */
    @Test
    void electionContinuesAfterAnErrorOfAListener() throws Exception {
        CountDownLatch granted = new CountDownLatch(2);
        HoldfastLeaderInitiator initiator = new HoldfastLeaderInitiator(new InMemoryLocks().pod(), "reports", event -> {
            if (event instanceof OnGrantedEvent) {
                granted.countDown();
                if (granted.getCount() == 1) {
                    throw new NoClassDefFoundError("a class of the listener");
                }
            }
        });
        initiator.start();

        granted.await();
        initiator.stop();
    }

    private Event next(String name, Pod... pods) throws InterruptedException {
        Event event = events.take();
        assertThat(event.name()).isEqualTo(name);
        assertThat(event.pod()).isIn((Object[]) pods);
        return event;
    }
}
