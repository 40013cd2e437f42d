package dev.holdfast.kit;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Sends signals by name, such as STOP or CONT. A signal that is lost would let a test pass without its fault. */
public final class Signals {
    private static final String KILL_SCRIPT = "code=1; for pid; do kill -$0 $pid && code=0; done; exit $code";

    private Signals() {}

    /** Throws unless the process gets the signal. */
    public static void send(String name, Process process) throws IOException, InterruptedException {
        send(name, List.of(process.pid()));
    }

    /** Throws unless at least one of the processes gets the signal. The others may have ended. */
    public static void send(String name, List<Long> pids) throws IOException, InterruptedException {
        if (!kill(name, pids)) {
            throw notSent(name, pids);
        }
    }

    /** Like {@code send}, but the process may have ended. */
    public static void sendIfAlive(String name, Process process) throws IOException, InterruptedException {
        sendIfAlive(name, List.of(process.pid()));
    }

    /** Like {@code send}, but all of the processes may have ended. */
    public static void sendIfAlive(String name, List<Long> pids) throws IOException, InterruptedException {
        if (!kill(name, pids)
                && pids.stream().anyMatch(pid -> ProcessHandle.of(pid).isPresent())) {
            throw notSent(name, pids);
        }
    }

    private static boolean kill(String name, List<Long> pids) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of("sh", "-c", KILL_SCRIPT, name));
        pids.forEach(pid -> command.add(pid.toString()));
        return new ProcessBuilder(command).start().waitFor() == 0;
    }

    private static IOException notSent(String name, List<Long> pids) {
        return new IOException("none of the processes " + pids + " got the signal " + name);
    }
}
