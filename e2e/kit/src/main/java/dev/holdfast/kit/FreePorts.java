package dev.holdfast.kit;

import java.io.IOException;
import java.net.ServerSocket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;

/** Finds ports for servers, below the range that the system uses for outgoing connections. */
public final class FreePorts {

    private static final int TEST_FORKS = Integer.getInteger("test.forks", 2);
    private static final int PORTS_PER_FORK = 12_000 / TEST_FORKS;

    /** Several processes may run the tests, and none knows what the others have returned. So each has its own range. */
    private static final int FIRST_PORT = 20_000 + Integer.getInteger("test.process", 0) % TEST_FORKS * PORTS_PER_FORK;

    private static final int LAST_PORT = FIRST_PORT + PORTS_PER_FORK - 1;

    /** A server may bind its port much later, so no port is returned twice. */
    private static final Set<Integer> ALLOCATED_PORTS = ConcurrentHashMap.newKeySet();

    private FreePorts() {}

    /** A free port. The next port is free as well. */
    public static int pair() {
        while (true) {
            int port = ThreadLocalRandom.current().nextInt(FIRST_PORT, LAST_PORT);
            try (ServerSocket first = new ServerSocket(port);
                    ServerSocket second = new ServerSocket(port + 1)) {
                if (ALLOCATED_PORTS.add(first.getLocalPort()) && ALLOCATED_PORTS.add(second.getLocalPort())) {
                    return port;
                }
            } catch (IOException e) {
                // In use, so try another one.
            }
        }
    }
}
