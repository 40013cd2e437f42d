package dev.holdfast.redlock.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.protocol.FailureCause;
import java.net.ConnectException;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.util.Optional;
import javax.net.ssl.SSLException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.exceptions.JedisAccessControlException;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;

class FailuresTest {

    /** Resolvers describe the same failure in different words, but the reason in a node's status must stay the same. */
    @ParameterizedTest
    @ValueSource(
            strings = {"node-0: Name or service not known", "node-0: Temporary failure in name resolution", "node-0"})
    void unresolvableNameAlwaysHasTheSameReason(String words) {
        JedisConnectionException failure =
                new JedisConnectionException("Failed to create socket.", new UnknownHostException(words));

        assertThat(Failures.describe(failure)).isEqualTo("DNS has no address for its name");
    }

    /** Users choose the addresses, and must not read what other services answer. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                    ERR secret                         | ERR: it refused a command; see INFO errorstats on the Redis node
                    ERR max number of clients reached  | ERR max number of clients reached: raise maxclients
                    LOADING secret                     | LOADING: it is loading its data
                    LOADINGsecret                      | its answer is not from Redis; check the address and the TLS setting
                    secret                             | its answer is not from Redis; check the address and the TLS setting
                    """)
    void errorOfANodeIsNotRepeated(String line, String reason) {
        JedisDataException error = new JedisDataException(line);

        assertThat(Failures.describe(error)).isEqualTo(reason);
        assertThat(Failures.describe(new JedisConnectionException("cannot set up the connection", error)))
                .isEqualTo(reason);
    }

    @ParameterizedTest
    @ValueSource(strings = {"NOAUTH", "WRONGPASS", "NOPERM"})
    void refusalOfAUserKeepsOnlyItsCode(String code) {
        assertThat(Failures.describe(new JedisAccessControlException(code + " secret")))
                .startsWith("it refused the user or a command: " + code + ": ")
                .doesNotContain("secret");
    }

    @Test
    void reasonIsOneShortLine() {
        String text = Failures.describe(new IllegalStateException("first\nsecond" + "x".repeat(10_000)));

        assertThat(text).startsWith("first secondxxx").hasSizeLessThan(300);
    }

    @Test
    void causeComesFromTheExceptionAndNotFromTheReason() {
        assertThat(cause(new NodeResolver.NoResponseException("a"))).contains(FailureCause.NO_DNS_RESPONSE);
        assertThat(cause(new UnknownHostException("a"))).contains(FailureCause.NO_SUCH_NAME);
        assertThat(cause(new JedisAccessControlException("WRONGPASS no"))).contains(FailureCause.PASSWORD_REFUSED);
        assertThat(cause(new JedisDataException("NOAUTH no"))).contains(FailureCause.PASSWORD_REFUSED);
        assertThat(cause(new SSLException("Read timed out"))).contains(FailureCause.TLS_FAILED);
        assertThat(cause(new ConnectException("Connection refused"))).contains(FailureCause.CONNECTION_REFUSED);
        assertThat(cause(new ConnectException("Connection timed out"))).contains(FailureCause.TIMEOUT);
        assertThat(cause(new SocketTimeoutException())).contains(FailureCause.TIMEOUT);
        assertThat(cause(new SocketException("Socket closed"))).contains(FailureCause.TIMEOUT);
        assertThat(cause(new JedisAccessControlException("NOPERM no"))).isEmpty();
        assertThat(cause(new IllegalStateException("it runs in WRONGPASS mode")))
                .isEmpty();
    }

    private static Optional<FailureCause> cause(Exception root) {
        return Failures.of(new JedisConnectionException(root)).cause();
    }
}
