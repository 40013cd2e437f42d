package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Response.Held;
import dev.holdfast.client.Sidecar.Response.NotHeld;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Performs the actions of one case of clients/conformance/queue-cases.txt, and is the fake sidecar of its client. */
final class QueueScenario implements Sidecar {

    private static final Pattern RANGE = Pattern.compile("(.*?)(\\d+)\\.\\.(\\d+)");

    private final SimulatedTime clock = new SimulatedTime();
    private final Holdfast client = new Holdfast(this, clock);
    private final List<String> events = new ArrayList<>();
    private final Map<String, Call> callsByName = new HashMap<>();
    private final Map<Thread, Call> callsByThread = new HashMap<>();
    private final Map<String, Call> callsByRequestId = new HashMap<>();

    static List<String> expandRanges(String list) {
        return Stream.of(list.split(","))
                .flatMap(item -> {
                    Matcher range = RANGE.matcher(item);
                    return range.matches()
                            ? IntStream.rangeClosed(Integer.parseInt(range.group(2)), Integer.parseInt(range.group(3)))
                                    .mapToObj(number -> range.group(1) + number)
                            : Stream.of(item);
                })
                .toList();
    }

    void perform(String action, String target, List<String> args) {
        switch (action) {
            case "advance" -> clock.advance(Duration.ofMillis(Long.parseLong(target)));
            case "acquire", "acquire-all", "try" -> start(action, target, args);
            case "release" -> call(target).isReleased = true;
            case "cancel" -> clock.interrupt(call(target).thread);
            case "grant" -> call(target).response.complete(call(target).grant());
            case "refuse", "confirm-cancel" -> call(target).response.complete(new NotHeld(action, false));
            case "fail" -> call(target).response.completeExceptionally(new IOException("no quorum"));
            default -> throw new IllegalArgumentException(action);
        }
        clock.settle();
    }

    List<String> takeEvents() {
        List<String> taken = List.copyOf(events);
        events.clear();
        return taken;
    }

    /** Ends all threads. */
    void end() {
        callsByName.values().forEach(call -> call.isReleased = true);
        callsByName.values().forEach(call -> clock.interrupt(call.thread));
        client.close();
    }

    private Call call(String name) {
        return Objects.requireNonNull(callsByName.get(name), name);
    }

    private void start(String action, String name, List<String> args) {
        Call call = new Call(name, expandRanges(args.getFirst().replace("$", name)));
        callsByName.put(name, call);
        Duration wait = Duration.ofMillis(args.size() > 1 ? Long.parseLong(args.get(1)) : 0);
        if (args.size() == 4) {
            call(args.get(3)).nested.add(() -> call.run(action, wait));
        } else {
            clock.start(() -> call.run(action, wait));
        }
    }

    private final class Call {
        final String name;
        final List<String> keys;
        final Queue<Runnable> nested = new ArrayDeque<>();
        Thread thread = Thread.currentThread();
        CompletableFuture<Response> response = new CompletableFuture<>();
        boolean isReleased;

        Call(String name, List<String> keys) {
            this.name = name;
            this.keys = keys;
        }

        void run(String action, Duration wait) {
            thread = Thread.currentThread();
            callsByThread.put(thread, this);
            try {
                boolean hasRun = switch (action) {
                    case "try" -> client.tryWithKey("lock", keys.getFirst(), lease -> work());
                    case "acquire" -> client.withKey("lock", keys.getFirst(), wait, lease -> work());
                    default -> client.withKeys("lock", keys, wait, leases -> work());
                };
                if (!hasRun) {
                    events.add(name + " refused");
                }
            } catch (HoldfastException e) {
                events.add(name + (e.getCause() instanceof IOException ? " unavailable" : " " + e));
            } catch (InterruptedException e) {
                events.add(name + " cancelled");
            }
        }

        private void work() throws InterruptedException {
            events.add(name + " acquired");
            while (clock.waitUntil(() -> isReleased || !nested.isEmpty(), Long.MAX_VALUE) && !isReleased) {
                nested.remove().run();
            }
        }

        Held grant() {
            Map<String, Long> tokens = keys.stream().collect(Collectors.toMap(key -> key, key -> 1L));
            return new Held(name, 1, 0, Duration.ZERO, Duration.ofHours(1), false, false, tokens, Ending.NONE);
        }
    }

    @Override
    public CompletableFuture<Response> acquire(String lock, String key, WaitOptions waitOptions) {
        Call call = Objects.requireNonNull(callsByRequestId.computeIfAbsent(
                waitOptions.requestId(), id -> callsByThread.get(Thread.currentThread())));
        String kind = switch (waitOptions.waitFor()) {
            case WaitOptions.WAIT_UNTIL_HOLDER_RENEWS_OR_VANISHES -> "watch";
            case WaitOptions.WAIT_ONLY_IF_RENEWAL_IS_OVERDUE -> "try";
            default ->
                waitOptions.isCancellation()
                        ? "cancel"
                        : "wait=" + waitOptions.maxWait().toMillis();
        };
        events.add(call.name + " send " + kind);
        call.response = clock.newFuture();
        return call.response;
    }

    @Override
    public CompletableFuture<Response> acquirePinned(String lock, String key, WaitOptions waitOptions, PinTimes times) {
        throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Response> extendPin(String lock, Held held, PinTimes times) {
        throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Response> acquireAll(String lock, List<String> keys, WaitOptions waitOptions) {
        return acquire(lock, keys.getFirst(), waitOptions);
    }

    @Override
    public CompletableFuture<Response> release(String lock, Held held, Duration keepFor) {
        events.add(held.leaseId() + " send release");
        return CompletableFuture.completedFuture(new NotHeld("released", false));
    }

    @Override
    public CompletableFuture<Boolean> ping() {
        return CompletableFuture.completedFuture(true);
    }

    @Override
    public CompletableFuture<Response> renew(String lock, Held held) {
        throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Response> pollLeadership(String lock) {
        throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Response> pollShards(String lock, boolean wantsMore) {
        throw new UnsupportedOperationException();
    }

    @Override
    public Runnable subscribeToLock(String lock, Runnable onChange) {
        throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Response> resignShard(String lock, Held shard) {
        throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Response> leaveShardedLock(String lock) {
        throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Map<String, String>> lockStates() {
        throw new UnsupportedOperationException();
    }
}
