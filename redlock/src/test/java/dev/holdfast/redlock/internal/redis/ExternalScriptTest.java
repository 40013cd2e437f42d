package dev.holdfast.redlock.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.ExternalFuzz;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Credentials;
import dev.holdfast.redlock.redis.NodeSet.Security;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The script for external nodes does what the simulation's model does, with only the rights that the manual lists. */
@Timeout(60)
@Tag("thorough")
class ExternalScriptTest {

    static Stream<Path> executables() throws IOException {
        return RedisProcess.executables();
    }

    @ParameterizedTest
    @MethodSource("executables")
    void scriptAgreesWithTheModel(Path executable) throws Exception {
        try (RedisProcess server = new RedisProcess(executable)) {
            server.command("ACL SETUSER holdfast >secret "
                    + String.join(" ", SecureNodesTest.RULES).replace("\n", " "));
            Security login = new Security(() -> Optional.of(new Credentials("holdfast", "secret")), Optional.empty());
            NodeSet set = new NodeSet(
                    "test",
                    "test",
                    Collections.nCopies(3, server.endpoint()),
                    Duration.ofMinutes(1),
                    false,
                    false,
                    login,
                    true);
            try (RedisExternalNode node = new RedisExternalNode(set, Optional.empty(), 1, new SystemEnvironment())) {
                int changes = new ExternalFuzz(1, node, () -> wipe(server)).run(600);

                assertThat(changes).isGreaterThan(100);
                assertThat(server.command("ACL LOG")).as("denied commands").isEqualTo("*0");
            }
        }
    }

    private static void wipe(RedisProcess server) {
        try {
            server.command("FLUSHALL");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
