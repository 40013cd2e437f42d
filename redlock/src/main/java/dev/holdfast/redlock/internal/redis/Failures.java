package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.internal.protocol.FailureCause;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.security.cert.CertificateException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import javax.net.ssl.SSLException;
import redis.clients.jedis.exceptions.JedisAccessControlException;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Classifies the failures of a connection to a Redis node, as a message for users and a {@link FailureCause} for
 * programs.
 */
public final class Failures {

    static final String NOT_REDIS_MESSAGE = "its answer is not from Redis; check the address and the TLS setting";

    static final String UNEXPECTED_REPLY_MESSAGE = "it sent a reply without a request";

    static final Failure NO_DNS_RESPONSE =
            new Failure("DNS gives no response for its name", FailureCause.NO_DNS_RESPONSE);

    static final Failure CONNECT_TIMED_OUT = new Failure("no connection in time", FailureCause.TIMEOUT);

    public static final Failure RESPONSE_TIMED_OUT = new Failure("no answer in time", FailureCause.TIMEOUT);

    public static final String OUT_OF_MEMORY_MESSAGE =
            OutOfMemory.PHRASE + "; it renews and releases leases, but grants no locks";

    /** The known prefixes of Redis error replies, each with its explanation. The first match wins. */
    private static final List<Map.Entry<String, String>> EXPLANATIONS_BY_ERROR_PREFIX = List.of(
            Map.entry("NOAUTH", "it needs a password"),
            Map.entry("WRONGPASS", "check the user and the password"),
            Map.entry("NOPERM", "the user lacks a right; see ACL LOG on the Redis node"),
            Map.entry("DENIED", "it runs in protected mode"),
            Map.entry("LOADING", "it is loading its data"),
            Map.entry("BUSY", "it is busy with a script"),
            Map.entry("OOM", OutOfMemory.PHRASE),
            Map.entry("MISCONF", "it cannot write to its disk"),
            Map.entry("READONLY", "it is a replica"),
            Map.entry("MASTERDOWN", "it is a replica"),
            Map.entry("NOREPLICAS", "it waits for replicas"),
            Map.entry("MOVED", "it runs in cluster mode"),
            Map.entry("CROSSSLOT", "it runs in cluster mode"),
            Map.entry("CLUSTERDOWN", "it runs in cluster mode"),
            Map.entry("NOSCRIPT", "it has lost the scripts"),
            Map.entry("NOPROTO", "it does not speak the protocol"),
            Map.entry("WRONGTYPE", "another program has written one of the keys"),
            Map.entry("ERR max number of clients reached", "raise maxclients"),
            Map.entry("ERR unknown command", "it is too old, or a command is disabled"),
            Map.entry("ERR Function not found", "it has lost the functions"),
            Map.entry("ERR AUTH", "it has no password"),
            Map.entry("ERR these are not the keys of a node set", "the functions refuse the call"),
            Map.entry("ERR the texts are too long", "the functions refuse the call"),
            Map.entry("ERR", "it refused a command; see INFO errorstats on the Redis node"));

    private static final Set<String> PASSWORD_ERROR_PREFIXES = Set.of("NOAUTH", "WRONGPASS");

    /** A part of the error with which a full server refuses a write. Redis 6.2 wraps it in an error of the script. */
    private static final String OUT_OF_MEMORY_ERROR = "OOM command not allowed";

    private static final int MAX_REASON_CHARS = 200;

    /**
     * A classified failure.
     *
     * @param reason the message for users
     * @param cause the category for programs; empty if none applies
     */
    public record Failure(String reason, Optional<FailureCause> cause) {
        public Failure(String reason) {
            this(reason, Optional.empty());
        }

        Failure(String reason, FailureCause cause) {
            this(reason, Optional.of(cause));
        }
    }

    /** Thrown when a server responds, but its configuration does not allow it to vote. */
    static final class UnfitServerException extends IllegalStateException {
        private static final long serialVersionUID = 1;

        private final transient Failure failure;

        UnfitServerException(Failure failure) {
            super(failure.reason());
            this.failure = failure;
        }
    }

    private Failures() {}

    public static boolean isNoScriptError(JedisDataException e) {
        return message(e).startsWith("NOSCRIPT");
    }

    static boolean isOutOfMemory(JedisDataException e) {
        return message(e).startsWith("OOM");
    }

    /**
     * Whether the exception or one of its causes is a rejection, as opposed to a network failure: the server refused
     * the login, or this process refused the server's certificate.
     */
    static boolean isLoginOrCertificateRejected(Throwable e) {
        return e instanceof JedisDataException
                || e instanceof CertificateException
                || (e.getCause() != null && isLoginOrCertificateRejected(e.getCause()));
    }

    public static String describe(Throwable e) {
        return of(e).reason();
    }

    /** Returns a script's reason for a refusal. If it quotes the error of a full server, that error is explained. */
    static String explainRefusal(String reason) {
        return reason.contains(OUT_OF_MEMORY_ERROR)
                ? "it refuses to write: " + fromErrorReply(reason).reason()
                : reason;
    }

    public static Failure of(Throwable e) {
        Failure failure = classify(e);
        String text = failure.reason().replaceAll("\\p{Cntrl}", " ");
        return new Failure(
                text.length() > MAX_REASON_CHARS ? text.substring(0, MAX_REASON_CHARS) + "…" : text, failure.cause());
    }

    private static Failure classify(Throwable e) {
        if (e instanceof JedisAccessControlException) {
            Failure refusal = fromErrorReply(message(e));
            return new Failure("it refused the user or a command: " + refusal.reason(), refusal.cause());
        }
        if (e instanceof JedisDataException) {
            return fromErrorReply(message(e));
        }
        Throwable root = e;
        boolean tls = false;
        while (root.getCause() != null || root.getSuppressed().length > 0) {
            root = root.getCause() == null ? root.getSuppressed()[0] : root.getCause();
            tls |= root instanceof SSLException;
        }
        String text = message(root);
        if (tls) {
            return new Failure("no TLS with it, or its certificate is not trusted: " + text, FailureCause.TLS_FAILED);
        }
        if (root instanceof RuntimeException
                && !(root instanceof JedisException)
                && !(root instanceof IllegalStateException)) {
            // A failed cast, or a bad index or number, means that a reply was malformed. Its message would not help
            // users.
            return new Failure(NOT_REDIS_MESSAGE);
        }
        return switch (root) {
            case UnfitServerException unfit -> unfit.failure;
            case NodeResolver.NoResponseException _ -> NO_DNS_RESPONSE;
            // Use a fixed text. The resolver's message varies from call to call, but the message in a Redis node's
            // status must stay the same while the failure does.
            case UnknownHostException _ -> new Failure("DNS has no address for its name", FailureCause.NO_SUCH_NAME);
            case JedisDataException _ -> fromErrorReply(text);
            case SocketTimeoutException _ -> new Failure(text, FailureCause.TIMEOUT);
            // Java exposes the errno only as the C library's message text.
            case IOException _
            when text.startsWith("Connection refused") -> new Failure(text, FailureCause.CONNECTION_REFUSED);
            case IOException _ when text.endsWith(" timed out") -> new Failure(text, FailureCause.TIMEOUT);
            default ->
                switch (text) {
                    // This process closed the socket because no response came.
                    case "Socket closed", "Socket is closed", "Attempting to read from a broken connection." ->
                        RESPONSE_TIMED_OUT;
                    case "Unexpected end of stream." -> new Failure("it closed the connection");
                    default -> new Failure(text);
                };
        };
    }

    /**
     * Classifies an error reply, and quotes only a known prefix of it, such as {@code NOAUTH}. A user can enter any
     * address as an external Redis node, and read the failure in a status. Quoting more would let that user read the
     * responses of other services in the network.
     */
    private static Failure fromErrorReply(String reply) {
        String line = reply.contains(OUT_OF_MEMORY_ERROR) ? OUT_OF_MEMORY_ERROR : reply;
        return EXPLANATIONS_BY_ERROR_PREFIX.stream()
                .filter(known -> line.equals(known.getKey()) || line.startsWith(known.getKey() + ' '))
                .findFirst()
                .map(known -> new Failure(
                        known.getKey() + ": " + known.getValue(),
                        Optional.of(FailureCause.PASSWORD_REFUSED)
                                .filter(_ -> PASSWORD_ERROR_PREFIXES.contains(known.getKey()))))
                .orElseGet(() -> new Failure(NOT_REDIS_MESSAGE));
    }

    private static String message(Throwable e) {
        return e.getMessage() == null ? e.getClass().getSimpleName() : e.getMessage();
    }
}
