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
final class AsyncLogWriter {

    private static final int QUEUE_CAPACITY = 1000;

    private final Function<LogEvent, String> formatter;
    private final OutputStream stream;
    private final Duration writeWaitTimeout;
    private final BlockingQueue<QueuedEvent> queue = new ArrayBlockingQueue<>(QUEUE_CAPACITY);
    private final AtomicLong droppedEventCount = new AtomicLong();
    private volatile boolean shouldCallersSkipWaitingUntilQueueDrains;

    private record QueuedEvent(LogEvent event, CountDownLatch written) {}

    AsyncLogWriter(Function<LogEvent, String> formatter, OutputStream stream) {
        this(formatter, stream, Duration.ofMillis(100));
    }

    AsyncLogWriter(Function<LogEvent, String> formatter, OutputStream stream, Duration writeWaitTimeout) {
        this.writeWaitTimeout = writeWaitTimeout;
        this.formatter = formatter;
        this.stream = stream;
        Thread.ofPlatform().daemon().name("holdfast-log").start(this::runWriterLoop);
    }

    /**
     * Queues an event, and waits until it has been written, because the process may exit right afterwards. If that wait
     * times out, later calls return without waiting. They wait again once the queue is empty. If the queue is full, the
     * event is dropped.
     */
    void write(LogEvent event) {
        QueuedEvent queuedEvent = new QueuedEvent(event, new CountDownLatch(1));
        if (!queue.offer(queuedEvent)) {
            droppedEventCount.incrementAndGet();
        } else if (!shouldCallersSkipWaitingUntilQueueDrains) {
            try {
                shouldCallersSkipWaitingUntilQueueDrains =
                        !queuedEvent.written.await(writeWaitTimeout.toMillis(), TimeUnit.MILLISECONDS);
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void runWriterLoop() {
        while (true) {
            try {
                QueuedEvent next = queue.take();
                long missing = droppedEventCount.getAndSet(0);
                if (missing > 0) {
                    write(formatter.apply(new LogEvent(
                            next.event.time(),
                            Level.WARN,
                            "logging",
                            "lines were dropped, because nothing read the log",
                            Map.<String, @Nullable Object>of("lines", missing),
                            null)));
                }
                write(formatter.apply(next.event));
                next.written.countDown();
                shouldCallersSkipWaitingUntilQueueDrains &= !queue.isEmpty();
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
