package dev.holdfast.kit;

import java.io.IOException;
import java.net.ServerSocket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;

/** Finds ports for servers, below the range that the system uses for outgoing connections. */
public final class FreePorts {

    private static final int PROCESSES = Integer.getInteger("test.forks", 2);
    private static final int RANGE = 12_000 / PROCESSES;

    /** Several processes may run the tests, and none knows what the others have returned. So each has its own range. */
    private static final int FIRST = 20_000 + Integer.getInteger("test.process", 0) % PROCESSES * RANGE;

    private static final int LAST = FIRST + RANGE - 1;

    /** A server may bind its port much later, so no port is returned twice. */
    private static final Set<Integer> RETURNED = ConcurrentHashMap.newKeySet();

    private FreePorts() {}

    /** A free port. The next port is free as well. */
    public static int pair() {
        while (true) {
            int port = ThreadLocalRandom.current().nextInt(FIRST, LAST);
            try (ServerSocket first = new ServerSocket(port);
                    ServerSocket second = new ServerSocket(port + 1)) {
                if (RETURNED.add(first.getLocalPort()) && RETURNED.add(second.getLocalPort())) {
                    return port;
                }
            } catch (IOException e) {
                // In use, so try another one.
            }
        }
    }
}
