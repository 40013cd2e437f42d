package dev.holdfast.redlock.redis;

import java.io.IOException;
import java.net.ServerSocket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;

/** Finds ports for servers, below the range that the system uses for outgoing connections. */
public final class FreePorts {

    private static final int RANGE = 6000;

    /** Two processes may run the tests, and neither knows what the other has returned. So each has its own range. */
    private static final int FIRST = 20_000 + Integer.getInteger("test.process", 0) % 2 * RANGE;

    private static final int LAST = FIRST + RANGE - 1;

    /** A server may bind its port much later, so no port is returned twice. */
    private static final Set<Integer> RETURNED = ConcurrentHashMap.newKeySet();

    private FreePorts() {}

    /** A free port. The next port is free as well. */
    public static int pair() {
        while (true) {
            int port = ThreadLocalRandom.current().nextInt(FIRST, LAST);
            try (ServerSocket _ = new ServerSocket(port);
                    ServerSocket _ = new ServerSocket(port + 1)) {
                if (RETURNED.add(port) && RETURNED.add(port + 1)) {
                    return port;
                }
            } catch (IOException _) {
                // In use, so try another one.
            }
        }
    }
}
