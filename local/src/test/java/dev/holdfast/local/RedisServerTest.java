package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Uses real servers. */
class RedisServerTest {
    @Test
    void serverWritesNothingToDiskAndEvictsNothing() throws Exception {
        try (var processSupervisor = new ProcessSupervisor()) {
            var server = RedisServer.of(
                    processSupervisor,
                    RedisServer.RedisBinary.find(null, processSupervisor.directory()),
                    "redis",
                    new Ports().allocate());
            server.start();

            assertThat(ask(server, "CONFIG GET maxmemory-policy")).contains("noeviction");
            assertThat(ask(server, "CONFIG GET save")).doesNotContain(" ").contains("$0");
            assertThat(ask(server, "CONFIG GET appendonly")).contains("no");
            assertThat(ask(server, "CONFIG GET bind")).contains("127.0.0.1").doesNotContain("*\r\n");
        }
    }

    @Test
    void errorNamesATakenPort() throws Exception {
        try (var processSupervisor = new ProcessSupervisor();
                var taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            var binary = RedisServer.RedisBinary.find(null, processSupervisor.directory());
            var server = RedisServer.of(processSupervisor, binary, "redis-0", taken.getLocalPort());

            assertThatThrownBy(server::start)
                    .hasMessageStartingWith("redis-0 does not start on port " + taken.getLocalPort() + ": ")
                    .hasMessageNotContaining("\n");
        }
    }

    @Test
    void refusesAnOldRedis(@TempDir Path folder) throws Exception {
        var old = Files.writeString(folder.resolve("redis-server"), """
            #!/bin/sh
            echo "Redis server v=6.0.16 sha=00000000:0 malloc=jemalloc-5.2.1 bits=64 build=0"
            """);
        Files.setPosixFilePermissions(old, PosixFilePermissions.fromString("rwx------"));

        assertThatThrownBy(() -> RedisServer.RedisBinary.find(old.toString(), folder))
                .hasMessage(old + " is not a Redis server of version 6.2 or later that runs here; name another one with"
                        + " --redis-server");
    }

    private static String ask(RedisServer server, String command) throws Exception {
        try (var socket = new Socket(InetAddress.getLoopbackAddress(), server.port())) {
            socket.getOutputStream().write((command + "\r\nQUIT\r\n").getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
        }
    }
}
