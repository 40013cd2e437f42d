package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.redis.SharedNodes.Outcome;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/** Calls all nodes of a set at the same time, outside of the engine. Each call blocks, and returns results in the order of the nodes. */
final class NodeCalls {

    static final Duration TIMEOUT = Duration.ofSeconds(20);

    private NodeCalls() {}

    /** Work on one node. Any exception means that the node cannot be used now. */
    @FunctionalInterface
    interface OnNode<T> {
        T on(int node, NodeConnection connection);
    }

    /** How many of so many nodes are a majority. */
    static int quorum(int nodes) {
        return nodes / 2 + 1;
    }

    static int quorum(NodeSet set) {
        return quorum(set.nodes().size());
    }

    /** Does the work on a new connection to each node, for {@link #TIMEOUT} at most. */
    static <T> List<Outcome<T>> onEach(NodeSet set, OnNode<T> work) {
        return fanOut(set, TIMEOUT, node -> on(set, node, work));
    }

    /** Does the work on a new connection to one node. */
    static <T> Outcome<T> on(NodeSet set, int node, OnNode<T> work) {
        NodeConnection connection;
        try {
            connection = NodeConnection.open(set.nodes().get(node), set.security());
        } catch (RuntimeException e) {
            return new Outcome.Failed<>(Failures.describe(e));
        }
        try {
            return new Outcome.Done<>(work.on(node, connection));
        } catch (RuntimeException e) {
            return new Outcome.Failed<>(Failures.describe(e));
        } finally {
            connection.abort();
        }
    }

    /** The timeout is for the whole call, because a response that arrives byte by byte never makes a read time out. */
    static <T> List<Outcome<T>> fanOut(NodeSet set, Duration timeout, IntFunction<Outcome<T>> call) {
        List<Callable<Outcome<T>>> calls = IntStream.range(0, set.nodes().size())
                .<Callable<Outcome<T>>>mapToObj(node -> () -> call.apply(node))
                .toList();
        try (ExecutorService threads = Executors.newThreadPerTaskExecutor(
                Thread.ofVirtual().name("holdfast-admin").factory())) {
            return threads.invokeAll(calls, timeout.toNanos(), TimeUnit.NANOSECONDS).stream()
                    .map(done -> switch (done.state()) {
                        case SUCCESS -> done.resultNow();
                        case FAILED -> new Outcome.Failed<T>(Failures.describe(done.exceptionNow()));
                        case CANCELLED, RUNNING -> new Outcome.Failed<T>("no answer in time");
                    })
                    .toList();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while nodes are at work", e);
        }
    }

    static CommandArguments command(Command command, String... arguments) {
        CommandArguments all = new CommandArguments(command);
        List.of(arguments).forEach(all::add);
        return all;
    }
}
