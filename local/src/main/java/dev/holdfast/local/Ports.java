package dev.holdfast.local;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Allocates free TCP ports, each only once. They are below the operating system's ephemeral port range, so a restarted
 * process finds its port still free.
 */
final class Ports {
    /**
     * The IPv4 loopback address. Java's default loopback address may be ::1, on which the local processes do not
     * listen.
     */
    static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    private static final int FIRST = 20_000;
    private static final int LAST = 31_999;

    private int next = ThreadLocalRandom.current().nextInt(FIRST, LAST);

    synchronized int free() throws LocalFailure {
        for (int tries = FIRST; tries <= LAST; tries++) {
            next = next == LAST ? FIRST : next + 1;
            if (isFree(next)) {
                return next;
            }
        }
        throw new LocalFailure("no free TCP port from " + FIRST + " to " + LAST);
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
