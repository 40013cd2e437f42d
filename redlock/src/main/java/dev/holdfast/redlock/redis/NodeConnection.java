package dev.holdfast.redlock.redis;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.net.UnknownHostException;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.Optional;
import javax.net.ssl.SSLSocket;
import redis.clients.jedis.ClientSetInfoConfig;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Connection;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.SslOptions;
import redis.clients.jedis.SslVerifyMode;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.util.RedisInputStream;

/**
 * One RESP3 connection to one Redis node. It never reconnects, and a TCP connection does not outlive the server process
 * at its other end. So what the handshake has learned about that process holds for the life of the connection.
 *
 * <p>Spring Boot chooses an application's version of Jedis, so this package uses only APIs that Jedis 6, 7 and 8 all
 * have.
 */
final class NodeConnection extends Connection {

    private static final int CONNECT_MILLIS = 1000;
    private static final int HANDSHAKE_MILLIS = 1000;

    /**
     * The format of the in-memory trust store, which is written and read for each TLS connection. With PKCS12, key
     * derivation would cost 60 ms of CPU time.
     */
    private static final String TRUST_STORE = "JKS";

    private final Socket socket;
    private final RedisInputStream replies;
    private boolean opened;

    private NodeConnection(Socket socket) throws IOException {
        super(() -> socket);
        this.socket = socket;
        this.replies = new RedisInputStream(new BoundedReplies(socket.getInputStream()));
    }

    /** Connects and authenticates, using the system's DNS resolver. */
    static NodeConnection open(NodeSet.Endpoint endpoint, NodeSet.Security security) {
        return open(endpoint, security, Optional.empty());
    }

    static NodeConnection open(NodeSet.Endpoint endpoint, NodeSet.Security security, Optional<NodeResolver> resolver) {
        return open(endpoint, security, resolver, (_, _, connection) -> connection);
    }

    /** Builds the result of opening a connection, from the authenticated connection and its sockets. */
    interface Opened<T> {
        /**
         * Wraps a newly opened connection.
         *
         * @param socket the TCP socket
         * @param plain the socket that carries plain text: {@code socket} itself, or the TLS socket on top of it
         */
        T take(PolledSocket socket, Socket plain, NodeConnection connection);
    }

    /**
     * Connects and authenticates. If the node has a fallback host, that is tried after any failure except a rejected
     * login or certificate, because a service mesh's proxy accepts connections even to a stale address. The two hosts
     * share the connect timeout, so that a node that is down costs no extra time.
     */
    static <T> T open(
            NodeSet.Endpoint node, NodeSet.Security security, Optional<NodeResolver> resolver, Opened<T> opened) {
        if (node.fallbackHost().isEmpty()) {
            return open(node, node.host(), CONNECT_MILLIS, security, resolver, opened);
        }
        try {
            return open(node, node.host(), CONNECT_MILLIS / 2, security, resolver, opened);
        } catch (JedisException first) {
            if (Failures.isRefusal(first)) {
                throw first;
            }
            try {
                return open(node, node.fallbackHost().get(), CONNECT_MILLIS / 2, security, resolver, opened);
            } catch (JedisException second) {
                // The fallback host need not exist, so prefer the first failure to a failed DNS lookup of the fallback.
                throw second.getCause() instanceof UnknownHostException ? first : second;
            }
        }
    }

    private static <T> T open(
            NodeSet.Endpoint node,
            String host,
            int connectMillis,
            NodeSet.Security security,
            Optional<NodeResolver> resolver,
            Opened<T> opened) {
        JedisClientConfig config = config(security);
        try {
            PolledSocket socket =
                    PolledSocket.open(node, resolver, host, connectMillis, config.getSocketTimeoutMillis());
            try {
                Socket plain = config.getSslOptions() == null ? socket : secure(socket, node, config.getSslOptions());
                return opened.take(socket, plain, logIn(plain, config));
            } catch (IOException | GeneralSecurityException | RuntimeException | Error e) {
                socket.close();
                throw e;
            }
        } catch (IOException | GeneralSecurityException e) {
            throw new JedisConnectionException(e);
        }
    }

    private static Socket secure(Socket socket, NodeSet.Endpoint node, SslOptions options)
            throws IOException, GeneralSecurityException {
        SSLSocket secured = (SSLSocket)
                options.createSslContext().getSocketFactory().createSocket(socket, node.host(), node.port(), true);
        // Set the parameters only now, because creating the SSL context adds host name verification to them.
        secured.setSSLParameters(options.getSslParameters());
        return secured;
    }

    private static NodeConnection logIn(Socket socket, JedisClientConfig config) throws IOException {
        NodeConnection connection = new NodeConnection(socket);
        connection.initializeFromClientConfig(config);
        connection.opened = true;
        return connection;
    }

    /** Builds the Jedis configuration for a new connection, with the current credentials and CA certificate. */
    private static JedisClientConfig config(NodeSet.Security security) {
        DefaultJedisClientConfig.Builder config = DefaultJedisClientConfig.builder()
                .resp3()
                .connectionTimeoutMillis(CONNECT_MILLIS)
                .socketTimeoutMillis(HANDSHAKE_MILLIS)
                // Holdfast's ACL users may not run CLIENT SETINFO, and each denial would appear in the server's ACL
                // LOG.
                .clientSetInfoConfig(ClientSetInfoConfig.DISABLED)
                .clientName("holdfast");
        Optional<NodeSet.Credentials> credentials = security.credentials().get();
        credentials.ifPresent(login -> config.user(login.user()).password(login.password()));
        security.certificateAuthority().ifPresent(authority -> config.sslOptions(trusting(authority.get())));
        return config.build();
    }

    /**
     * Connects, but never reconnects.
     *
     * @throws JedisConnectionException if the connection has been closed. Otherwise Jedis would reconnect for the next
     *     command, and match that command's reply to a command of the old connection
     */
    @Override
    public void connect() {
        if (opened && !isConnected()) {
            throw new JedisConnectionException("the connection has ended");
        }
        super.connect();
    }

    /**
     * Runs Jedis' own handshake, and closes the connection after a malformed reply. Jedis would throw an exception that
     * it does not catch itself, and leave the socket open.
     */
    @Override
    protected void initializeFromClientConfig(JedisClientConfig config) {
        try {
            super.initializeFromClientConfig(config);
        } catch (JedisException e) {
            throw e;
        } catch (RuntimeException _) {
            abort();
            throw new JedisConnectionException(Failures.NOT_REDIS);
        }
    }

    /**
     * Reads a reply through the size-limiting stream. It overrides this method because the narrower
     * {@code protocolRead} has different parameters in each version of Jedis.
     */
    @Override
    @SuppressWarnings("deprecation") // Jedis 6 and 7 lack the replacement of Protocol.read.
    protected Object readProtocolWithCheckingBroken() {
        if (isBroken()) {
            throw new JedisConnectionException("Attempting to read from a broken connection.");
        }
        try {
            return Protocol.read(replies);
        } catch (JedisDataException refusal) {
            throw refusal;
        } catch (RuntimeException | Error e) {
            setBroken();
            throw e;
        }
    }

    /** Whether Jedis or TLS has received bytes that no call has read. */
    boolean hasUnread() throws IOException {
        return replies.available() > 0;
    }

    void write(CommandArguments command) {
        sendCommand(command);
    }

    @Override
    public void flush() {
        super.flush();
    }

    /**
     * Sends a command and blocks for its reply. Use it only while no other command is in flight, as in the handshake.
     */
    Object call(CommandArguments command) {
        return executeCommand(command);
    }

    String info() {
        sendCommand(Protocol.Command.INFO);
        return getBulkReply();
    }

    /** Reads the replies to the given number of pipelined commands, and throws the first error among them. */
    void expect(int answers) {
        for (Object reply : getMany(answers)) {
            if (reply instanceof RuntimeException refused) {
                throw refused;
            }
        }
    }

    /** Closes the connection, from any thread. The reader and a blocked writer notice it immediately. */
    void abort() {
        setBroken();
        try {
            socket.close();
        } catch (IOException _) {
            // The connection is unusable in any case.
        }
    }

    /**
     * Returns TLS options that trust only the certificates that this CA has signed.
     *
     * @param authority the CA certificates, in PEM format
     * @throws IllegalStateException if that contains no certificate. The message says how to fix it
     */
    private static SslOptions trusting(byte[] authority) {
        char[] password = "in memory only".toCharArray();
        byte[] store = trustStore(authority, password);
        return SslOptions.builder()
                .sslVerifyMode(SslVerifyMode.FULL)
                .trustStoreType(TRUST_STORE)
                .truststore(() -> new ByteArrayInputStream(store), password)
                .build();
    }

    private static byte[] trustStore(byte[] authority, char[] password) {
        try {
            KeyStore store = KeyStore.getInstance(TRUST_STORE);
            store.load(null, null);
            int index = 0;
            for (Certificate certificate :
                    CertificateFactory.getInstance("X.509").generateCertificates(new ByteArrayInputStream(authority))) {
                store.setCertificateEntry("ca" + index++, certificate);
            }
            if (index == 0) {
                throw new IllegalStateException(
                        "ca.crt contains no certificate; put the CA of the Redis nodes there, as PEM");
            }
            ByteArrayOutputStream out = new ByteArrayOutputStream();
            store.store(out, password);
            return out.toByteArray();
        } catch (IOException | GeneralSecurityException e) {
            throw new IllegalStateException("ca.crt is not PEM of certificates: " + e.getMessage(), e);
        }
    }
}
