package dev.holdfast.benchmarks;

import java.io.IOException;
import java.time.Duration;

/**
 * A benchmark loop that repeats a "pair" (one acquire and its release), and returns the latencies or the throughput.
 */
interface PairLoop extends AutoCloseable {
    /** The nanoseconds of each pair, with one caller and one key. */
    long[] latencies(Duration time) throws Exception;

    /** The pairs per second of many callers, each with its own key. */
    double throughput(int callers, Duration time) throws Exception;

    @Override
    void close() throws IOException;
}
