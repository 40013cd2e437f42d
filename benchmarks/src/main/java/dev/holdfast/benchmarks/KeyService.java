package dev.holdfast.benchmarks;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.HoldfastException;
import dev.holdfast.kit.HttpCalls;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The lock service that all callers in {@link OverloadBenchmark} share: either a sidecar with the Java client, or etcd. */
sealed interface KeyService extends AutoCloseable {
    Duration ACQUIRE_TIMEOUT = Duration.ofSeconds(30);

    /** Prepares the callers with the numbers from 0 to below this one. */
    default void prepare(int callers) {}

    /** Runs the work under the key. Returns false if the call has failed, or has lost the key. */
    boolean withKey(int caller, String key, Work work) throws InterruptedException;

    default Optional<MeasuredSidecar> measuredSidecar() {
        return Optional.empty();
    }

    @Override
    void close() throws IOException;

    interface Work {
        void run() throws InterruptedException;
    }

    record SidecarKeyService(MeasuredSidecar sidecar, Holdfast client) implements KeyService {
        SidecarKeyService(MeasuredSidecar sidecar) {
            this(sidecar, Holdfast.connect(sidecar.uri("")));
        }

        @Override
        public boolean withKey(int caller, String key, Work work) throws InterruptedException {
            try {
                return client.withKey(MeasuredSidecar.LOCK, key, ACQUIRE_TIMEOUT, _ -> work.run());
            } catch (HoldfastException _) {
                return false;
            }
        }

        @Override
        public Optional<MeasuredSidecar> measuredSidecar() {
            return Optional.of(sidecar);
        }

        /** How many requests of the sidecar the first Redis node has got so far. */
        static double requests(MeasuredSidecar sidecar) {
            var metrics = HttpCalls.get("http://127.0.0.1:" + (sidecar.port() + 1) + "/metrics");
            return Pattern.compile("(?m)^holdfast_node_answers_total\\{.*node=\"0\".*} (\\S+)$")
                    .matcher(metrics.body())
                    .results()
                    .mapToDouble(line -> Double.parseDouble(line.group(1)))
                    .sum();
        }

        @Override
        public void close() throws IOException {
            client.close();
            sidecar.close();
        }
    }

    /** Callers with the same lease would all get the same key, so each has its own. They need no renewals in one run. */
    record EtcdKeyService(Client client, List<Long> leases) implements KeyService {
        private static final Duration LEASE = Duration.ofHours(1);
        private static final int BATCH_SIZE = 200;

        EtcdKeyService(Testbed testbed) {
            this(
                    Client.builder()
                            .endpoints("http://127.0.0.1:" + testbed.etcdPort())
                            .build(),
                    new ArrayList<>());
        }

        @Override
        public void prepare(int callers) {
            while (leases.size() < callers) {
                Stream.generate(() -> client.getLeaseClient().grant(LEASE.toSeconds()))
                        .limit(BATCH_SIZE)
                        .toList()
                        .forEach(granted -> leases.add(granted.join().getID()));
            }
        }

        @Override
        public boolean withKey(int caller, String key, Work work) throws InterruptedException {
            var locks = client.getLockClient();
            try {
                var owned = await(locks.lock(ByteSequence.from(key, UTF_8), leases.get(caller)));
                work.run();
                await(locks.unlock(owned.getKey()));
                return true;
            } catch (ExecutionException | TimeoutException _) {
                return false;
            }
        }

        private static <T> T await(CompletableFuture<T> call)
                throws InterruptedException, ExecutionException, TimeoutException {
            try {
                return call.get(ACQUIRE_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
            } finally {
                call.cancel(true);
            }
        }

        @Override
        public void close() {
            client.close();
        }
    }
}
