package dev.holdfast.local;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Allocates free TCP ports, each only once. They are below the operating system's ephemeral port range, so no outgoing
 * connection can take the port of a process while that process restarts.
 */
final class Ports {
    /**
     * The IPv4 loopback address. Java's default loopback address may be ::1, on which the local processes do not
     * listen.
     */
    static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    private static final int MIN_PORT = 20_000;
    private static final int MAX_PORT = 31_999;

    private int lastTriedPort = ThreadLocalRandom.current().nextInt(MIN_PORT, MAX_PORT);

    synchronized int allocate() throws LauncherException {
        for (int tries = MIN_PORT; tries <= MAX_PORT; tries++) {
            lastTriedPort = lastTriedPort == MAX_PORT ? MIN_PORT : lastTriedPort + 1;
            if (isFree(lastTriedPort)) {
                return lastTriedPort;
            }
        }
        throw new LauncherException("no free TCP port from " + MIN_PORT + " to " + MAX_PORT);
    }

    /** Whether a process can listen on this port, both on loopback and on all addresses. */
    static boolean isFree(int port) {
        return canListen(new InetSocketAddress(LOOPBACK, port)) && canListen(new InetSocketAddress(port));
    }

    static boolean canListen(InetSocketAddress address) {
        try (var socket = new ServerSocket()) {
            socket.setReuseAddress(true);
            socket.bind(address);
            return true;
        } catch (IOException _) {
            return false;
        }
    }
}
