package dev.holdfast.sidecar.http.keys;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.sidecar.mutex.Key;
import org.junit.jupiter.api.Test;

class CallerDigestTest {

    /** Otherwise a sidecar that is upgraded in place would not recognize the callers of its keys. */
    @Test
    void computationStays() {
        assertThat(CallerDigest.of("orders", new Key("order-7"), "r-1").toHex())
                .isEqualTo("c0a89419efbd4d6e1cb508fc8843ae29");
    }

    @Test
    void ownerDoesNotRunIntoTheKey() {
        assertThat(CallerDigest.of("orders", new Key("b/c"), "a"))
                .isNotEqualTo(CallerDigest.of("orders", new Key("/c"), "ab"));
    }
}
