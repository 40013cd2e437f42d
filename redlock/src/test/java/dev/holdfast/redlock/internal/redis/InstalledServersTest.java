package dev.holdfast.redlock.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.redlock.internal.admin.SharedRedis;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Other tests run on the servers that are installed. This one is skipped if one is missing, and a skipped test fails CI. */
class InstalledServersTest {

    @Test
    void theContractRunsOnThreeServersWithScriptsAndOnOneWithFunctions() throws IOException {
        List<Path> installed = SharedRedis.withFunctions().toList();
        List<String> missing = Stream.of("redis-server", "valkey-server")
                .filter(name -> installed.stream().noneMatch(path -> path.endsWith(name)))
                .toList();
        assumeTrue(
                missing.isEmpty(),
                "the contract of a node also needs version 7 or later of " + missing + " on the PATH");

        assertThat(RedisLockNodeTest.servers().map(server -> server.get()[1]))
                .containsExactly(false, false, false, true);
    }

    static boolean hasFunctions() {
        return SharedRedis.withFunctions().findAny().isPresent();
    }
}
