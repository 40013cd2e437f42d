package dev.holdfast.redlock.internal.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** After an upgrade in place, today's sidecar must resume the leases that a released one has saved. */
class ReleasedLeasesTest {

    private final ReleasedLeases format2 = new ReleasedLeases("538a5c76");

    /** The Redis node had the same values at that moment, as {@code redis-node/keys.txt} shows. */
    @Test
    void everyLeaseOpensWithItsTokenAndItsLength() throws IOException {
        assertThat(format2.leases())
                .extracting(
                        SavedLease::lockName,
                        SavedLease::token,
                        SavedLease::attemptId,
                        lease ->
                                Duration.ofNanos(lease.acknowledgedLeaseNanos()).toSeconds(),
                        SavedLease::isLockPermanent)
                .containsExactlyInAnyOrder(
                        tuple("workers", 1798421465881811L, attempt("8"), 30L, true),
                        tuple("reports", 1798421468891587L, attempt("l"), 30L, true),
                        tuple("parts#2", 1798421475139499L, attempt("m"), 30L, true),
                        tuple("parts#3", 1798421475149814L, attempt("n"), 30L, true),
                        tuple("orders/order-7", 1798421498316065L, attempt("o"), 600L, false));
    }

    @Test
    void everyLeaseInSharedMemoryOpensWithItsTokenAndItsLength() throws IOException {
        assertThat(new ReleasedLeases("fe749976").leases())
                .extracting(
                        SavedLease::lockName,
                        SavedLease::token,
                        SavedLease::attemptId,
                        lease ->
                                Duration.ofNanos(lease.acknowledgedLeaseNanos()).toSeconds(),
                        SavedLease::isLockPermanent)
                .containsExactlyInAnyOrder(
                        tuple("workers", 1798665421011838L, attemptOfFormat3("7"), 30L, true),
                        tuple("reports", 1798665421022641L, attemptOfFormat3("8"), 30L, true),
                        tuple("parts", 1798665423242271L, attemptOfFormat3("c"), 30L, true),
                        tuple("parts#1", 1798665423259367L, attemptOfFormat3("i"), 30L, true),
                        tuple("orders/order-11", 1798665481367636L, attemptOfFormat3("s"), 600L, false),
                        tuple("orders/order-12", 1798665481377753L, attemptOfFormat3("t"), 600L, false),
                        tuple("orders/order-7", 1798665484475286L, attemptOfFormat3("w"), 600L, false));
    }

    @Test
    void everyLeaseOfFormat4OpensWithItsTokenAndItsLength() throws IOException {
        assertThat(new ReleasedLeases("eaf571bc").leases())
                .extracting(
                        SavedLease::lockName,
                        SavedLease::token,
                        SavedLease::attemptId,
                        lease ->
                                Duration.ofNanos(lease.acknowledgedLeaseNanos()).toSeconds(),
                        SavedLease::isLockPermanent)
                .containsExactlyInAnyOrder(
                        tuple("workers", 1798797422215867L, attemptOfFormat4("8"), 30L, true),
                        tuple("reports", 1798797422177587L, attemptOfFormat4("7"), 30L, true),
                        tuple("parts", 1798797425321472L, attemptOfFormat4("c"), 30L, true),
                        tuple("parts#1", 1798797425322210L, attemptOfFormat4("f"), 30L, true),
                        tuple("orders/order-11", 1798797492055643L, attemptOfFormat4("t"), 600L, false),
                        tuple("orders/order-12", 1798797492059230L, attemptOfFormat4("u"), 600L, false),
                        tuple("orders/order-7", 1798797495547570L, attemptOfFormat4("x"), 600L, false));
    }

    /** A rollback in place gives the released sidecar what today's has written. */
    @ParameterizedTest
    @CsvSource({"538a5c76, 5", "fe749976, 7", "eaf571bc, 7", "bfff8980, 8"})
    void everyLeaseIsWrittenAgainWithTheSameBytes(String version, int leases) throws IOException {
        assertThat(new ReleasedLeases(version).records())
                .hasSize(leases)
                .allSatisfy(bytes -> assertThat(
                                SavedLease.fromBytes(bytes).orElseThrow().toBytes())
                        .isEqualTo(bytes));
    }

    private static String attempt(String number) {
        return "RvKr1K2DDwE2TQL0Bpg_Aw." + number + "@keeper-5ffd6f98f9-h6v6q";
    }

    private static String attemptOfFormat3(String number) {
        return "dJ6pdkzl4zLqFPy5j6cjbg." + number + "@keeper-5ffd6f98f9-qsdnq";
    }

    private static String attemptOfFormat4(String number) {
        return "0X6IKOTPIJoT9ibnbjfNlA." + number + "@keeper-7674f75d97-hb8nk";
    }
}
