package dev.holdfast.redlock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Nothing is opened here, so no name is looked up. */
class NodeSetTest {

    @ParameterizedTest
    @CsvSource({
        "redis-0:6379, redis-0",
        "shop_redis_1:6379, shop_redis_1",
        "Redis.shop.svc.:6379, Redis.shop.svc.",
        "bücher.test:6379, bücher.test",
        "127.0.0.1:6379, 127.0.0.1",
        "[redis-0]:6379, redis-0",
        "[::1]:6379, ::1",
        "::1:6379, ::1",
        "[2001:DB8:0:0:0:0:0:1]:6379, 2001:DB8:0:0:0:0:0:1",
        "[2001:db8::]:6379, 2001:db8::",
        "[::ffff:127.0.0.1]:6379, ::ffff:127.0.0.1",
        "[fe80::1%eth0]:6379, fe80::1%eth0"
    })
    void takesNamesAndIpAddresses(String address, String host) {
        assertThat(NodeSet.of("shop", address).nodes()).containsExactly(new Endpoint(host, 6379));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "redis://redis-0:6379",
                "redis://:secret@redis-0:6379",
                "rediss://user:secret@redis-0:6379/0",
                "redis://user:secret@redis-0",
                "redis://[::1]:6379",
                "secret@redis-0:6379",
                "user:secret:6379",
                "redis-0:secret",
                "redis-0:6379?password=secret",
                "redis-0:6379,password=secret",
                "redis-0:6379,redis-1:6379",
                "redis-0:6379 redis-1:6379",
                "redis-0/0:6379",
                "redis-0:6379:6379",
                " redis-0:6379",
                "\"redis-0:6379",
                "unix:/run/redis.sock:1",
                "[::1:6379",
                "::1"
            })
    void refusesOtherFormsWithoutShowingAPassword(String address) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> NodeSet.of("shop", "redis-1:6379", address, "redis-2:6379"))
                .withMessageContaining("use host:port")
                .withMessageNotContaining("secret")
                .withNoCause();
    }

    @Test
    void urlInPlaceOfTheNameIsNotShown() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> NodeSet.of("redis://:secret@redis-0:6379"))
                .withMessageNotContaining("secret");
    }

    @Test
    void harmlessMistakeIsShown() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> NodeSet.of("shop", "redis-0"))
                .withMessageContaining("\"redis-0\"");
    }
}
