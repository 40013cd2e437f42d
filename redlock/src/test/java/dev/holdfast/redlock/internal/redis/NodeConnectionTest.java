package dev.holdfast.redlock.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.redlock.redis.NodeSet;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.exceptions.JedisConnectionException;

@Timeout(30)
class NodeConnectionTest {

    @Test
    void fallbackIsUsedOnlyIfTheHostCannotBeReached() throws Exception {
        try (RedisProcess server = RedisProcess.startAny()) {
            int port = server.endpoint().port();
            for (var endpoint : List.of(
                    new NodeSet.Endpoint("[no name]", port, Optional.of("127.0.0.1")),
                    new NodeSet.Endpoint("127.0.0.1", port, Optional.of("[no name]")))) {
                try (NodeConnection connection = NodeConnection.open(endpoint, NodeSet.Security.none())) {
                    assertThat(connection.info()).contains("redis_version");
                }
            }
        }
    }

    @Test
    void blockedWriteClosesTheConnection() throws Exception {
        try (RedisProcess server = RedisProcess.startAny();
                NodeConnection connection = NodeConnection.open(server.endpoint(), NodeSet.Security.none())) {
            CommandArguments largerThanTheBuffers = new CommandArguments(Command.ECHO).add(new byte[16 << 20]);
            server.freeze();

            assertThatThrownBy(() -> connection.send(largerThanTheBuffers))
                    .isInstanceOf(JedisConnectionException.class);
            assertThat(connection.isConnected()).isFalse();
        }
    }

    /** Otherwise the answer to that command would be matched to a command of the old connection. */
    @Test
    void commandDoesNotReopenAnEndedConnection() throws Exception {
        try (RedisProcess server = RedisProcess.startAny();
                NodeConnection connection = NodeConnection.open(server.endpoint(), NodeSet.Security.none())) {
            assertThat(connection.info()).contains("redis_version");

            connection.abort();

            assertThatThrownBy(() -> {
                        connection.bufferCommand(new CommandArguments(Command.PING));
                        connection.flush();
                    })
                    .isInstanceOf(JedisConnectionException.class);
            assertThatThrownBy(connection::setTimeoutInfinite).isInstanceOf(JedisConnectionException.class);
            assertThat(connection.isConnected()).isFalse();
        }
    }
}
