package dev.holdfast.redlock.internal.admin;

import dev.holdfast.redlock.internal.redis.Failures;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.redis.NodeSet;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/**
 * Runs blocking calls on all Redis nodes of a set in parallel, outside the lock engine. Results are ordered by node
 * index.
 */
public final class NodeCalls {

    static final Duration CALL_TIMEOUT = Duration.ofSeconds(20);

    private NodeCalls() {}

    /** An operation on one Redis node. Any exception means that the node is currently unusable. */
    @FunctionalInterface
    public interface NodeOperation<T> {
        T run(int node, NodeConnection connection);
    }

    /** Supplies the result for a Redis node that is currently unusable. The reason is a message for users. */
    @FunctionalInterface
    public interface FailureHandler<T> {
        T resultFor(int node, String reason);
    }

    /** The size of a majority of the given number of nodes. */
    static int quorum(int nodes) {
        return nodes / 2 + 1;
    }

    static int quorum(NodeSet set) {
        return quorum(set.nodes().size());
    }

    /** Runs the operation on a new connection to each Redis node, in parallel, for at most {@link #CALL_TIMEOUT}. */
    public static <T> List<T> callEachNode(
            NodeSet set, Optional<NodeResolver> resolver, NodeOperation<T> work, FailureHandler<T> failed) {
        return fanOut(set, CALL_TIMEOUT, node -> callNode(set, resolver, node, work), failed);
    }

    /**
     * Runs the operation on a new connection to one Redis node, and closes that connection. Exceptions of the
     * connection and of the operation propagate.
     */
    static <T> T callNode(NodeSet set, Optional<NodeResolver> resolver, int node, NodeOperation<T> work) {
        NodeConnection connection = NodeConnection.open(set.nodes().get(node), set.security(), resolver);
        try {
            return work.run(node, connection);
        } finally {
            connection.abort();
        }
    }

    /**
     * Runs a call for each node index in parallel, each on a virtual thread. The timeout applies to the whole call,
     * because a response that arrives byte by byte never triggers a read timeout.
     */
    static <T> List<T> fanOut(NodeSet set, Duration timeout, IntFunction<T> call, FailureHandler<T> failed) {
        List<Callable<T>> calls = IntStream.range(0, set.nodes().size())
                .<Callable<T>>mapToObj(node -> () -> call.apply(node))
                .toList();
        try (ExecutorService threads = Executors.newThreadPerTaskExecutor(
                Thread.ofVirtual().name("holdfast-admin").factory())) {
            List<Future<T>> done = threads.invokeAll(calls, timeout.toNanos(), TimeUnit.NANOSECONDS);
            return IntStream.range(0, done.size())
                    .mapToObj(node -> switch (done.get(node).state()) {
                        case SUCCESS -> done.get(node).resultNow();
                        case FAILED ->
                            failed.resultFor(
                                    node, Failures.describe(done.get(node).exceptionNow()));
                        case CANCELLED, RUNNING -> failed.resultFor(node, Failures.RESPONSE_TIMED_OUT.reason());
                    })
                    .toList();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while Redis nodes are at work", e);
        }
    }

    static CommandArguments command(Command command, String... arguments) {
        CommandArguments all = new CommandArguments(command);
        List.of(arguments).forEach(all::add);
        return all;
    }
}
