package dev.holdfast.logging;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.event.Level;

/**
 * Writes log events to a stream in UTF-8, with one write per event. Thread-safe.
 *
 * <p>A background thread does the writing. If nothing reads the log and the queue fills up, events are dropped and
 * counted, because the threads that renew leases must not block.
 */
final class Output {

    private static final int MOST_WAITING = 1000;

    private final Function<LogEvent, String> format;
    private final OutputStream stream;
    private final Duration timeout;
    private final BlockingQueue<Entry> waiting = new ArrayBlockingQueue<>(MOST_WAITING);
    private final AtomicLong dropped = new AtomicLong();
    private volatile boolean isBehind;

    private record Entry(LogEvent line, CountDownLatch written) {}

    Output(Function<LogEvent, String> format, OutputStream stream) {
        this(format, stream, Duration.ofMillis(100));
    }

    Output(Function<LogEvent, String> format, OutputStream stream, Duration timeout) {
        this.timeout = timeout;
        this.format = format;
        this.stream = stream;
        Thread.ofPlatform().daemon().name("holdfast-log").start(this::writeAll);
    }

    /**
     * Queues an event, and waits until it has been written, because the process may exit right afterwards. If that wait
     * times out, later calls do not wait until the queue has drained.
     */
    void write(LogEvent line) {
        Entry entry = new Entry(line, new CountDownLatch(1));
        if (!waiting.offer(entry)) {
            dropped.incrementAndGet();
        } else if (!isBehind) {
            try {
                isBehind = !entry.written.await(timeout.toMillis(), TimeUnit.MILLISECONDS);
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void writeAll() {
        while (true) {
            try {
                Entry next = waiting.take();
                long missing = dropped.getAndSet(0);
                if (missing > 0) {
                    write(format.apply(new LogEvent(
                            next.line.time(),
                            Level.WARN,
                            "logging",
                            "lines were dropped, because nothing read the log",
                            Map.<String, @Nullable Object>of("lines", missing),
                            null)));
                }
                write(format.apply(next.line));
                next.written.countDown();
                isBehind &= !waiting.isEmpty();
            } catch (InterruptedException _) {
                return; // This thread is never interrupted.
            }
        }
    }

    private void write(String text) {
        try {
            stream.write((text + "\n").getBytes(StandardCharsets.UTF_8));
            stream.flush();
        } catch (IOException _) {
            // Ignored, because a failure to write the log cannot be logged.
        }
    }
}
