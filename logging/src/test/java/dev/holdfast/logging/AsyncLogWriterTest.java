package dev.holdfast.logging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.event.Level;

/** A log whose reader has stopped, for example because a log collector hangs. */
class AsyncLogWriterTest {

    private static LogEvent line(String message) {
        return new LogEvent(Instant.EPOCH, Level.INFO, "test", message, Map.of(), null);
    }

    @Test
    @Timeout(30)
    void stoppedReaderBlocksNoCallerAndDroppedLinesAreCounted() throws Exception {
        CountDownLatch readsAgain = new CountDownLatch(1);
        CountDownLatch allRead = new CountDownLatch(1);
        AtomicBoolean isStopped = new AtomicBoolean(true);
        ByteArrayOutputStream read = new ByteArrayOutputStream();
        OutputStream pipe = new OutputStream() {
            @Override
            public void write(int one) {
                throw new UnsupportedOperationException();
            }

            @Override
            public synchronized void write(byte[] bytes) throws IOException {
                while (isStopped.get()) {
                    try {
                        readsAgain.await();
                    } catch (InterruptedException e) {
                        throw new IOException(e);
                    }
                }
                read.write(bytes);
                if (new String(bytes, StandardCharsets.UTF_8).contains("last")) {
                    allRead.countDown();
                }
            }
        };
        AsyncLogWriter asyncLogWriter = new AsyncLogWriter(LogEvent::toText, pipe);

        for (int i = 0; i < 5000; i++) {
            asyncLogWriter.write(line("line " + i));
        }
        isStopped.set(false);
        readsAgain.countDown();
        while (!read.toString(StandardCharsets.UTF_8).contains("line 999\n")) {
            Thread.sleep(1);
        }
        asyncLogWriter.write(line("last"));
        allRead.await();

        assertThat(read.toString(StandardCharsets.UTF_8))
                .contains("line 0\n")
                .doesNotContain("line 4999\n")
                .containsPattern("lines were dropped, because nothing read the log lines=\\d{4}\n");
    }
}
