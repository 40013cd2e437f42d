package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * An in-memory model of a Redis node, which responds immediately. Tests compare the Lua scripts on Redis with this
 * model. Thread-safe.
 */
final class InMemoryLockNode implements LockNode {

    private final NodeState state = new NodeState(NodeRules.DEFAULT, "1", this::publish);
    private final ArrayDeque<Runnable> queue = new ArrayDeque<>();
    private final Map<String, List<Consumer<Reply.Observed>>> observers = new HashMap<>();
    private int runs = 1;

    @Override
    public String address() {
        return "memory";
    }

    @Override
    public synchronized void send(Request request, Consumer<Reply> reply) {
        queue.add(() -> reply.accept(apply(request)));
    }

    @Override
    public void flush() {
        while (true) {
            Runnable next;
            synchronized (this) {
                if (queue.isEmpty()) {
                    return;
                }
                next = queue.remove();
            }
            next.run();
        }
    }

    @Override
    public synchronized Subscription subscribe(String lock, Runnable active, Consumer<Reply.Observed> observer) {
        List<Consumer<Reply.Observed>> all = observers.computeIfAbsent(lock, _ -> new CopyOnWriteArrayList<>());
        all.add(observer);
        queue.add(active);
        return () -> all.remove(observer);
    }

    /** Does nothing, because there is no connection to lose. */
    @Override
    public void observe(Runnable lost) {}

    @Override
    public void close() {}

    synchronized Reply apply(Request request) {
        return state.applyAlsoInQuarantine(request, System.currentTimeMillis());
    }

    synchronized NodeState.Entry entry(String lock) {
        return state.entry(lock, System.currentTimeMillis());
    }

    synchronized void runPauseStep(String lock, String step) {
        state.runPauseStep(lock, step, System.currentTimeMillis());
    }

    synchronized void wipe() {
        state.wipe();
    }

    synchronized void restart() {
        state.restart(String.valueOf(++runs));
    }

    private synchronized void publish(String lock, Reply.Observed change) {
        observers.getOrDefault(lock, List.of()).forEach(observer -> observer.accept(change));
    }
}
