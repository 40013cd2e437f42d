package dev.holdfast.redlock.internal.redis;

import static org.junit.jupiter.params.provider.Arguments.arguments;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.LockNodeContract;
import dev.holdfast.redlock.internal.admin.PauseScript;
import dev.holdfast.redlock.internal.admin.SharedRedis;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Security;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs the contract on the bundled Redis, and on each server that is installed. {@link InstalledServersTest} names the others. */
@Timeout(60)
@ParameterizedClass
@MethodSource("servers")
class RedisLockNodeTest extends LockNodeContract {

    private final Path executable;
    private final boolean usesFunctions;

    private RedisProcess server;
    private NodeSet nodeSet;
    private LockNode node;

    RedisLockNodeTest(Path executable, boolean usesFunctions) {
        this.executable = executable;
        this.usesFunctions = usesFunctions;
    }

    static Stream<Arguments> servers() throws IOException {
        Stream<Path> all = Stream.of(
                        Optional.of(RedisProcess.bundledExecutable()),
                        RedisProcess.installedExecutable(),
                        RedisProcess.installedValkey())
                .flatMap(Optional::stream);
        Optional<Path> withFunctions = SharedRedis.withFunctions().reduce((_, last) -> last);
        return Stream.concat(
                all.map(it -> arguments(it, false)), withFunctions.map(it -> arguments(it, true)).stream());
    }

    /**
     * The server has an append-only file, so that a restart keeps the data. It has no fsync, because a slow disk would delay answers,
     * and the system keeps what a killed process has written.
     */
    @BeforeEach
    void start() throws Exception {
        server = new RedisProcess(executable, "--appendonly", "yes", "--appendfsync", "no");
        nodeSet = new NodeSet(
                "test",
                UUID.randomUUID().toString(),
                List.of(server.endpoint()),
                Duration.ofSeconds(60),
                false,
                usesFunctions,
                Security.none(),
                false);
        if (usesFunctions) {
            NodeSetAdmin.loadFunctions(nodeSet);
        }
        node = RedisEngines.connect(nodeSet, Optional.empty(), patient()).getFirst();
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
        try (NodeConnection connection = new Handshake(nodeSet, 0).openConnection(Optional.empty())) {
            new PauseScript(nodeSet, 0, connection, lock).runSteps(1, "", _ -> step);
        }
    }
}
