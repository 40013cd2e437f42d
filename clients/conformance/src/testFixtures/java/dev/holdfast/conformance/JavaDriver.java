package dev.holdfast.conformance;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.HoldfastException;
import dev.holdfast.client.Lease;
import dev.holdfast.client.LeaseLostException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** The conformance driver program for the Java client. The suite's README describes its protocol. */
record JavaDriver(
        Holdfast client,
        CountDownLatch terminated,
        String id,
        String kind,
        String lock,
        Duration maxWait,
        List<String> keys) {

    public static void main(String[] arguments) {
        Holdfast client = Holdfast.connect();
        Map<String, Thread> threads = new ConcurrentHashMap<>();
        CountDownLatch terminated = new CountDownLatch(1);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> closeAndWait(client, terminated, threads.values())));
        new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines().forEach(line -> {
            List<String> words = Stream.of(line.split(" "))
                    .map(word -> URLDecoder.decode(word, UTF_8))
                    .toList();
            if (words.get(1).equals("cancel")) {
                Objects.requireNonNull(threads.get(words.get(0))).interrupt();
            } else {
                var call = new JavaDriver(
                        words.get(3).startsWith("fenced-") ? Holdfast.connect().exitOnOverrun(false) : client,
                        terminated,
                        words.get(0),
                        words.get(1),
                        words.get(2),
                        Duration.ofMillis(Long.parseLong(words.get(4))),
                        words.subList(5, words.size()));
                threads.put(
                        call.id, Thread.ofPlatform().start(() -> call.log("result", call.outcome(words.get(3)), 0)));
            }
        });
        Runtime.getRuntime().halt(0);
    }

    private static void closeAndWait(Holdfast client, CountDownLatch terminated, Collection<Thread> calls) {
        client.close();
        terminated.countDown();
        try {
            for (Thread call : calls) {
                call.join();
            }
        } catch (InterruptedException e) {
            throw new IllegalStateException("nothing interrupts a shutdown hook", e);
        }
    }

    private void log(String event, String name, long number) {
        System.out.println(System.currentTimeMillis() + " " + id + " " + event + " " + URLEncoder.encode(name, UTF_8)
                + " " + number);
    }

    private String outcome(String behavior) {
        try {
            return run(behavior) ? "ok" : kind.equals("once") ? "done" : "held";
        } catch (Exception e) {
            return switch (e) {
                case LeaseLostException _ -> {
                    log("loss", String.valueOf(e.getMessage()), 0);
                    yield "lost";
                }
                case HoldfastException _ when e.getCause() instanceof IOException -> "unavailable";
                case HoldfastException _, IllegalArgumentException _ -> {
                    log("refusal", String.valueOf(e.getMessage()), 0);
                    yield "refused";
                }
                case IllegalStateException _ -> "nested";
                case InterruptedException _ -> "cancelled";
                case ArithmeticException _ -> "thrown";
                default -> e.toString();
            };
        }
    }

    private boolean run(String behavior) throws InterruptedException {
        switch (kind) {
            case "key" -> {
                return client.withKey(lock, keys.getFirst(), maxWait, lease -> work(behavior, List.of(lease)));
            }
            case "try" -> {
                return client.tryWithKey(lock, keys.getFirst(), lease -> work(behavior, List.of(lease)));
            }
            case "keep" -> {
                Optional<Lease> lease = client.acquire(lock, keys.getFirst(), Duration.ZERO);
                if (lease.isPresent()) {
                    work(behavior, List.of(lease.get()));
                    lease.get().release(maxWait);
                }
                return lease.isPresent();
            }
            case "once" -> {
                return client.once(lock, keys.getFirst(), maxWait, lease -> work(behavior, List.of(lease)));
            }
            case "keys" -> {
                return client.withKeys(
                        lock,
                        keys,
                        maxWait,
                        leases -> work(behavior, keys.stream().map(leases::get).toList()));
            }
            case "leader" -> client.leader(lock).run(lease -> work(behavior, List.of(lease)));
            default -> {
                client.shards(lock).join();
                client.shards(lock).run(shard -> {
                    keys.stream().filter(shard::owns).forEach(key -> log("owns", key, shard.number()));
                    work(behavior, Map.of(shard.fence(), shard.fencingToken()), shard::validFor);
                });
            }
        }
        return true;
    }

    private void work(String behavior, List<Lease> leases) throws InterruptedException {
        Map<String, Long> tokens = new LinkedHashMap<>();
        leases.forEach(lease -> tokens.put(lease.fence(), lease.fencingToken()));
        work(behavior, tokens, leases.getFirst()::validFor);
    }

    private void work(String behavior, Map<String, Long> tokens, Runnable readValidity) throws InterruptedException {
        if (behavior.equals("keyed")) {
            client.withKey("lasting", tokens.toString(), maxWait, _ -> work("hold", tokens, readValidity));
            return;
        }
        tokens.forEach((fence, token) -> log("start", fence, token));
        try {
            switch (behavior) {
                case "return" -> {}
                case "throw" -> throw new ArithmeticException("the work has failed");
                case "stray" -> {
                    startStray(readValidity);
                    // Only after an interrupt does the client wait for other threads.
                    throw (ArithmeticException)
                            new ArithmeticException("the work has failed").initCause(new InterruptedException());
                }
                case "busy" -> Thread.sleep(300);
                case "nest" -> run("return");
                default -> {
                    if (behavior.startsWith("step-")) {
                        terminated.await(); // The client does not interrupt the work of a key when it is closed.
                        Thread.sleep(Long.parseLong(behavior.substring("step-".length())));
                    } else if (behavior.startsWith("finish-")) {
                        Thread.sleep(Long.parseLong(behavior.substring("finish-".length())));
                        client.withKey(lock, "inner", maxWait, lease -> work("return", List.of(lease)));
                    } else {
                        Thread.sleep(Long.MAX_VALUE);
                    }
                }
            }
        } catch (InterruptedException e) {
            if (behavior.equals("fail")) {
                throw new ArithmeticException("the cleanup has gone wrong");
            }
            if (!behavior.matches("(step-|fenced-)?\\d+")) {
                throw e;
            }
            Thread.sleep(Long.parseLong(behavior.replaceAll("\\D", "")));
        } finally {
            tokens.forEach((fence, token) -> log("stop", fence, token));
        }
    }

    private static void startStray(Runnable readValidity) throws InterruptedException {
        CountDownLatch hasBegun = new CountDownLatch(1);
        Thread.ofPlatform().start(() -> {
            while (true) {
                readValidity.run();
                hasBegun.countDown();
                LockSupport.parkNanos(100_000_000);
            }
        });
        hasBegun.await();
    }
}
