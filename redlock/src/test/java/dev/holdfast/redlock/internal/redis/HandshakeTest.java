package dev.holdfast.redlock.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.protocol.FailureCause;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HandshakeTest {

    private static final String REST =
            "role:master\r\nconnected_slaves:0\r\nmaxmemory_policy:noeviction\r\nrun_id:1\r\n";

    @Test
    void serverModeIsReadFromRedisAndFromValkey() {
        assertThat(Handshake.noVoteReason(Handshake.parseInfo("redis_mode:standalone\r\n" + REST), false))
                .isEmpty();
        assertThat(Handshake.noVoteReason(
                        Handshake.parseInfo("server_name:valkey\r\nserver_mode:standalone\r\n" + REST), false))
                .isEmpty();
        assertThat(Handshake.noVoteReason(Handshake.parseInfo("server_mode:cluster\r\n" + REST), false))
                .hasValue(new Failures.Failure("it runs in cluster mode; use a standalone server"));
        assertThat(Handshake.noVoteReason(Handshake.parseInfo(REST), false)).isPresent();
    }

    @ParameterizedTest
    @ValueSource(strings = {"role:slave", "connected_slaves:1"})
    void replicationHasItsCause(String line) {
        var info = Handshake.parseInfo("redis_mode:standalone\r\n" + REST + line);

        assertThat(Handshake.noVoteReason(info, false).flatMap(Failures.Failure::cause))
                .hasValue(FailureCause.REPLICATION);
    }

    /** Azure's Redis hides its replication, and Redis Enterprise its policy. */
    @ParameterizedTest
    @ValueSource(strings = {"redis_mode", "role", "connected_slaves", "maxmemory_policy", "run_id"})
    void missingFieldIsNotTakenForAWrongValue(String field) {
        var info = Handshake.parseInfo("redis_mode:standalone\r\n" + REST);
        info.remove(field);

        Optional<String> objection = Handshake.noVoteReason(info, false).map(Failures.Failure::reason);

        assertThat(objection.orElseThrow()).startsWith("its INFO does not report " + field.replace("redis_", ""));
    }
}
