package dev.holdfast.conformance;

import org.junit.jupiter.api.Tag;

@Tag("thorough")
class WorkersTest extends WorkersContract {
    @Override
    void disturb() {}
}
