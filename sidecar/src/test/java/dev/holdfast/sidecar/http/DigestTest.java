package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.sidecar.mutex.Key;
import org.junit.jupiter.api.Test;

class DigestTest {

    /** Otherwise a sidecar that is upgraded in place would not recognize the callers of its keys. */
    @Test
    void computationStays() {
        assertThat(Digest.of("orders", new Key("order-7"), "r-1").text()).isEqualTo("c0a89419efbd4d6e1cb508fc8843ae29");
    }

    @Test
    void ownerDoesNotRunIntoTheKey() {
        assertThat(Digest.of("orders", new Key("b/c"), "a")).isNotEqualTo(Digest.of("orders", new Key("/c"), "ab"));
    }
}
