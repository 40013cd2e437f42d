package dev.holdfast.sidecar.http;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.net.URI;

/** A worker's stream of events. It uses a socket, so that a test decides when and how it ends. */
public final class DedicatedConnection implements AutoCloseable {

    private final Socket socket;
    private final StringBuilder unread = new StringBuilder();

    public DedicatedConnection(URI events, String worker) throws IOException {
        socket = new Socket(events.getHost(), events.getPort());
        socket.getOutputStream()
                .write("GET %s HTTP/1.1\r\nHost: localhost\r\nHoldfast-Worker: %s\r\n\r\n"
                        .formatted(events.getPath(), worker)
                        .getBytes(US_ASCII));
    }

    /** Whether an event has arrived since the last call. Never blocks. */
    public boolean hasEvent() throws IOException {
        InputStream in = socket.getInputStream();
        unread.append(new String(in.readNBytes(in.available()), US_ASCII));
        boolean hasEvent = unread.indexOf("event: poll\n") >= 0;
        unread.delete(0, unread.lastIndexOf("\n") + 1);
        return hasEvent;
    }

    void announceExit() throws IOException {
        socket.getOutputStream().write("\r\n".getBytes(US_ASCII));
    }

    /** Ends it as the kernel does for a process that had unread events. */
    void reset() throws IOException {
        socket.setSoLinger(true, 0);
        socket.close();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
