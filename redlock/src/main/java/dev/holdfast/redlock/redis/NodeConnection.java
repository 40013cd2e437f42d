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
 * One RESP3 connection to one node. A TCP connection never outlives the
 * server process at its other end. So what the handshake learned about that process is true for the whole connection.
 *
 * <p>Spring Boot chooses an application's version of Jedis, so this package uses only what Jedis 6, 7 and 8 all have.
 */
final class NodeConnection extends Connection {

    private static final int CONNECT_MILLIS = 1000;
    private static final int HANDSHAKE_MILLIS = 1000;

    /** Each connection writes and reads one. With PKCS12, deriving its keys would take 60 ms of processor time. */
    private static final String TRUST_STORE = "JKS";

    private final Socket socket;
    private final RedisInputStream replies;
    private boolean opened;

    private NodeConnection(Socket socket) throws IOException {
        super(() -> socket);
        this.socket = socket;
        this.replies = new RedisInputStream(new BoundedReplies(socket.getInputStream()));
    }

    /** Connects with the system's resolver, and logs in. */
    static NodeConnection open(NodeSet.Endpoint endpoint, NodeSet.Security security) {
        return open(endpoint, security, Optional.empty());
    }

    static NodeConnection open(NodeSet.Endpoint endpoint, NodeSet.Security security, Optional<NodeResolver> resolver) {
        return open(endpoint, security, resolver, (_, _, connection) -> connection);
    }

    /** Takes a new connection with its sockets. */
    interface Opened<T> {
        /** The socket {@code plain} is {@code socket}, or decrypts it. */
        T take(PolledSocket socket, Socket plain, NodeConnection connection);
    }

    /**
     * Tries the fallback host after any failure but a refusal, because the proxy of a mesh accepts a connection even to a stale
     * address. Both hosts share the time to connect, so that a node that is down costs no more.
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
                // The fallback need not exist, so the failure of a connection says more than that of a lookup.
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
        // Not earlier, because creating the context adds the check of the host name to these parameters.
        secured.setSSLParameters(options.getSslParameters());
        return secured;
    }

    private static NodeConnection logIn(Socket socket, JedisClientConfig config) throws IOException {
        NodeConnection connection = new NodeConnection(socket);
        connection.initializeFromClientConfig(config);
        connection.opened = true;
        return connection;
    }

    /** The settings of a new connection, with the present password and authority. */
    private static JedisClientConfig config(NodeSet.Security security) {
        DefaultJedisClientConfig.Builder config = DefaultJedisClientConfig.builder()
                .resp3()
                .connectionTimeoutMillis(CONNECT_MILLIS)
                .socketTimeoutMillis(HANDSHAKE_MILLIS)
                // Users may not send CLIENT SETINFO, and each denial would appear in the server's ACL LOG.
                .clientSetInfoConfig(ClientSetInfoConfig.DISABLED)
                .clientName("holdfast");
        Optional<NodeSet.Credentials> credentials = security.credentials().get();
        credentials.ifPresent(login -> config.user(login.user()).password(login.password()));
        security.certificateAuthority().ifPresent(authority -> config.sslOptions(trusting(authority.get())));
        return config.build();
    }

    /**
     * Connects once.
     *
     * @throws JedisConnectionException if the connection has ended. Otherwise Jedis would reconnect with the next
     *     command, and match that command's answer to a command of the old connection
     */
    @Override
    public void connect() {
        if (opened && !isConnected()) {
            throw new JedisConnectionException("the connection has ended");
        }
        super.connect();
    }

    /**
     * Closes the connection after a malformed answer. Jedis would throw an exception that it does not catch itself, and
     * leave the socket open.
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

    /** Limits every reply. The narrower {@code protocolRead} has other parameters in each version of Jedis. */
    @Override
    @SuppressWarnings("deprecation") // Jedis 6 and 7 lack the successor of Protocol.read.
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

    /** Sends a command and reads its answer. Only for the handshake, when nothing else is in flight. */
    Object call(CommandArguments command) {
        return executeCommand(command);
    }

    String info() {
        sendCommand(Protocol.Command.INFO);
        return getBulkReply();
    }

    /** Reads the answers to several commands, and throws the first error among them. */
    void expect(int answers) {
        for (Object reply : getMany(answers)) {
            if (reply instanceof RuntimeException refused) {
                throw refused;
            }
        }
    }

    /** Ends the connection, from any thread. The reader and a blocked writer notice at once. */
    void abort() {
        setBroken();
        try {
            socket.close();
        } catch (IOException _) {
            // The connection is unusable in any case.
        }
    }

    /**
     * TLS to nodes whose certificates this authority signed.
     *
     * @param authority PEM
     * @throws IllegalStateException if it contains no certificates. The message says what to do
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
