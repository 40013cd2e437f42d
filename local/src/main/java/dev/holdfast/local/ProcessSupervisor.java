package dev.holdfast.local;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Starts the child processes of one run, and owns their private temporary directory. No child outlives the launcher,
 * however the launcher exits.
 *
 * <p>A watchdog, which is a small shell script in its own session, reads from a pipe that only the launcher can write
 * to. End of file means that the launcher has exited, even if by SIGKILL. The watchdog then sends SIGKILL, which also
 * terminates suspended processes, to every registered process, and removes the directory.
 *
 * <p>Each child registers itself by creating a file named after its PID before it executes its program, which fails if
 * the PID directory is gone. The watchdog renames that directory first, so no child can escape between its start and
 * its registration.
 */
final class ProcessSupervisor implements AutoCloseable {
    private static final String WATCHDOG_SCRIPT = """
        trap '' INT TERM HUP
        run=$1
        while read -r word; do keep=$word; done
        mv "$run/processes" "$run/ended"
        for process in "$run"/ended/*; do kill -KILL "${process##*/}" 2>/dev/null; done
        [ "$keep" = keep ] && rm -rf "$run/ended" "$run"/redis-server* && exit
        rm -rf "$run" || { sleep 0.2; rm -rf "$run"; }
        """;
    /**
     * A shell script that registers its own PID and then runs the program. The program keeps that PID, because
     * {@code exec} replaces the shell without forking.
     */
    private static final String REGISTER_AND_EXEC_SCRIPT = "register=$1; shift; : > \"$register/$$\" && exec \"$@\"";

    private final Path directory;
    private final Path pidDirectory;
    private final List<String> setsidCommandPrefix = findSetsidCommandPrefix();
    private final Process watchdog;
    private volatile boolean closed;

    ProcessSupervisor() throws LauncherException {
        try {
            var ownerOnly = PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));
            directory = Files.createTempDirectory("holdfast-", ownerOnly);
            pidDirectory = Files.createDirectory(directory.resolve("processes"));
            var command = new ArrayList<>(setsidCommandPrefix);
            command.addAll(List.of("bash", "-c", WATCHDOG_SCRIPT, "holdfast-watchdog", directory.toString()));
            watchdog = new ProcessBuilder(command)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .redirectError(ProcessBuilder.Redirect.DISCARD)
                    .start();
        } catch (IOException e) {
            throw new LauncherException("cannot start processes here: " + e.getMessage());
        }
    }

    /** Returns the run's temporary directory, which holds the logs and configuration files. */
    Path directory() {
        return directory;
    }

    /** Starts a process outside the terminal's process group, so that Ctrl-C reaches only the launcher. */
    Process start(ProcessBuilder program, Path log) throws LauncherException {
        if (closed) {
            throw new LauncherException("shutting down");
        }
        var command = new ArrayList<>(
                List.of("bash", "-c", REGISTER_AND_EXEC_SCRIPT, "holdfast-start", pidDirectory.toString()));
        command.addAll(setsidCommandPrefix);
        command.addAll(program.command());
        try {
            var process = program.command(command)
                    .redirectInput(Path.of("/dev/null").toFile())
                    .redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
                    .start();
            // Unregister on exit, or the watchdog could kill an unrelated process that reuses the PID.
            process.onExit().thenAccept(ended -> unregister(ended.pid()));
            return process;
        } catch (IOException e) {
            throw new LauncherException("cannot start " + program.command().getLast() + ": " + e.getMessage());
        }
    }

    private void unregister(long pid) {
        try {
            Files.deleteIfExists(pidDirectory.resolve(Long.toString(pid)));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Tells the watchdog not to delete the temporary directory on exit, so that the user can read the logs. */
    void preserveLogsAfterExit() {
        try {
            watchdog.outputWriter().append("keep\n").flush();
        } catch (IOException _) {
            // The watchdog has already exited, so there is nobody to notify.
        }
    }

    @Override
    public void close() {
        closed = true;
        try {
            watchdog.getOutputStream().close();
            if (!watchdog.waitFor(5, TimeUnit.SECONDS)) {
                watchdog.destroyForcibly();
            }
        } catch (IOException _) {
            // The watchdog has already exited. It has killed the processes, unless the launcher stopped them earlier.
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Returns the command prefix that runs a program in a new session without forking. It falls back to Perl, because
     * macOS has no {@code setsid}, and is empty if neither is installed.
     */
    private static List<String> findSetsidCommandPrefix() {
        if (isOnPath("setsid")) {
            return List.of("setsid");
        }
        return isOnPath("perl")
                ? List.of("perl", "-e", "use POSIX; POSIX::setsid(); exec @ARGV or exit 127")
                : List.of();
    }

    private static boolean isOnPath(String program) {
        var path = System.getenv().getOrDefault("PATH", "/usr/bin:/bin");
        return Arrays.stream(path.split(":")).anyMatch(folder -> Files.isExecutable(Path.of(folder, program)));
    }
}
