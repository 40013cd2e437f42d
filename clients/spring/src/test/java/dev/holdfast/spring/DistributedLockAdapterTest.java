package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Compiles and runs a program with Spring Integration 7. All other tests have version 6. */
@Timeout(120)
class DistributedLockAdapterTest {

    private static final String PROGRAM = """
            import dev.holdfast.client.InMemoryLocks;
            import dev.holdfast.spring.HoldfastLockRegistry;
            import org.springframework.integration.support.locks.*;

            @SuppressWarnings("unchecked")
            void main() throws Exception {
                InMemoryLocks locks = new InMemoryLocks();
                RenewableLockRegistry<DistributedLock> one = new HoldfastLockRegistry(locks.pod(), "jobs");
                LockRegistry<DistributedLock> other = new HoldfastLockRegistry(locks.pod(), "jobs");
                DistributedLock mine = one.obtain("report");
                DistributedLock theirs = other.obtain("report");
                Duration moment = Duration.ofMillis(10);
                IO.println("equal " + mine.equals(one.obtain("report")) + " " + mine.equals(theirs));

                mine.lock(Duration.ofNanos(1));
                one.renewLock("report", moment);
                IO.println("while held " + theirs.tryLock(moment, moment) + " " + theirs.tryLock()
                        + " " + theirs.tryLock(10, TimeUnit.MILLISECONDS));
                mine.unlock();
                IO.println("when free " + theirs.tryLock(ChronoUnit.FOREVER.getDuration(), moment));
                theirs.unlock();
                IO.println(one.executeLocked("report", () -> "executed"));
                try {
                    mine.unlock();
                } catch (IllegalMonitorStateException e) {
                    IO.println(e.getMessage());
                }
                try {
                    Thread.currentThread().interrupt();
                    mine.tryLock(moment, moment);
                } catch (InterruptedException e) {
                    IO.println("interrupted");
                }
            }
            """;

    @Test
    void locksAreDistributedLocks(@TempDir Path folder) throws Exception {
        String output = CommandLine.java(
                        "-XX:-UsePerfData",
                        "-XX:TieredStopAtLevel=1",
                        "-Djava.util.logging.SimpleFormatter.format=%4$s: %5$.28s%n",
                        "-Duser.language=en",
                        "-cp",
                        "target/spring-integration-7/*" + File.pathSeparator + Jdk.classPath(),
                        Files.writeString(folder.resolve("Program.java"), PROGRAM)
                                .toString())
                .run()
                .output();

        assertThat(output.lines())
                .containsExactly(
                        "equal true false",
                        "WARNING: a time to live has no effect",
                        "WARNING: a time to live has no effect",
                        "while held false false false",
                        "when free true",
                        "executed",
                        "this thread does not hold key \"report\" of lock \"jobs\"",
                        "interrupted");
    }
}
