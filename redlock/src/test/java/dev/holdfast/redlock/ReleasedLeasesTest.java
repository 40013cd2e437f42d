package dev.holdfast.redlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** After an upgrade in place, today's sidecar must resume the leases that a released one has saved. */
class ReleasedLeasesTest {

    private final ReleasedLeases format2 = new ReleasedLeases("538a5c76");

    /** The Redis node had the same values at that moment, as {@code redis-node/keys.txt} shows. */
    @Test
    void everyLeaseOpensWithItsTokenAndItsLength() throws IOException {
        assertThat(format2.leases())
                .extracting(
                        SavedLease::lock,
                        SavedLease::token,
                        SavedLease::attempt,
                        lease -> Duration.ofNanos(lease.renewedLease()).toSeconds(),
                        SavedLease::permanent)
                .containsExactlyInAnyOrder(
                        tuple("workers", 1798421465881811L, attempt("8"), 30L, true),
                        tuple("reports", 1798421468891587L, attempt("l"), 30L, true),
                        tuple("parts#2", 1798421475139499L, attempt("m"), 30L, true),
                        tuple("parts#3", 1798421475149814L, attempt("n"), 30L, true),
                        tuple("orders/order-7", 1798421498316065L, attempt("o"), 600L, false));
    }

    /** A rollback in place gives the released sidecar what today's has written. */
    @Test
    void everyLeaseIsWrittenAgainWithTheSameBytes() throws IOException {
        assertThat(format2.records())
                .hasSize(5)
                .allSatisfy(bytes ->
                        assertThat(SavedLease.of(bytes).orElseThrow().toBytes()).isEqualTo(bytes));
    }

    private static String attempt(String number) {
        return "RvKr1K2DDwE2TQL0Bpg_Aw." + number + "@keeper-5ffd6f98f9-h6v6q";
    }
}
