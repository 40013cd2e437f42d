package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.LockNode;
import dev.holdfast.redlock.LockNodeContract;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.redis.NodeSet.Security;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;

/** Runs the contract on the bundled Redis. */
@Timeout(60)
class RedisLockNodeTest extends LockNodeContract {

    private RedisProcess server;
    private NodeSet nodeSet;
    private LockNode node;

    @BeforeEach
    void start() throws Exception {
        server = server();
        nodeSet = set(server);
        node = nodeSet.connect(patient()).getFirst();
    }

    /**
     * Each timer takes 40 times as long, so the node notices timeouts seconds later. Otherwise a test would send a
     * request again that a slow server still carries out.
     */
    private static Environment patient() {
        SystemEnvironment system = new SystemEnvironment();
        return (Environment) Proxy.newProxyInstance(
                Environment.class.getClassLoader(),
                new Class<?>[] {Environment.class},
                (_, method, arguments) -> method.getName().equals("after")
                        ? system.after(40 * (long) arguments[0], (Runnable) arguments[1])
                        : method.invoke(system, arguments));
    }

    NodeSet set(RedisProcess of) {
        return NodeSet.managed(
                "test",
                UUID.randomUUID().toString(),
                List.of(of.endpoint()),
                Duration.ofSeconds(60),
                false,
                Security.none());
    }

    /**
     * With an append-only file, so that a restart keeps the data. Without fsync, because a slow disk would delay answers,
     * and the system keeps what a killed process has written.
     */
    RedisProcess server() throws IOException {
        return new RedisProcess(RedisProcess.bundledExecutable(), "--appendonly", "yes", "--appendfsync", "no");
    }

    @AfterEach
    void stop() {
        node.close();
        server.close();
    }

    @Override
    protected LockNode node() {
        return node;
    }

    @Override
    protected boolean keepsData() {
        return true;
    }

    @Override
    protected void restartEmpty() {
        wipe();
        restartWithData();
    }

    @Override
    protected void restartWithData() {
        try {
            server.restart();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    protected void wipe() {
        try {
            server.command("FLUSHALL");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    protected void bar(String lock, String step) {
        try (NodeConnection connection = new Handshake(nodeSet, 0).open()) {
            new BarScript(nodeSet, 0, connection, lock).call(1, "", _ -> step);
        }
    }
}
