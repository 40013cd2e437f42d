package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class DemoTest {
    @Test
    void ledgerRefusesOnlyTokensBelowTheGreatest() {
        var fencedResource = new Demo.FencedResource();

        assertThat(fencedResource.tryWrite(5)).isTrue();
        assertThat(fencedResource.tryWrite(5)).isTrue();
        assertThat(fencedResource.tryWrite(7)).isTrue();
        assertThat(fencedResource.tryWrite(6)).isFalse();
        assertThat(fencedResource.tryWrite(7)).isTrue();
    }
}
