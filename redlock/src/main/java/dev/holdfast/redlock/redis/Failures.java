package dev.holdfast.redlock.redis;

import java.net.UnknownHostException;
import java.security.cert.CertificateException;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLException;
import redis.clients.jedis.exceptions.JedisAccessControlException;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;

/** Describes failures of a connection for people. */
final class Failures {

    static final String NOT_REDIS = "its answer is not from Redis; check the address and the TLS setting";

    static final String UNREQUESTED = "it sent a reply without a request";

    static final String NO_DNS_RESPONSE = "DNS gives no response for its name";

    static final String FULL = "it is out of memory; it renews and releases leases, but grants no locks";

    /** How the errors of Redis begin, and what they mean. The first that fits counts. */
    private static final List<Map.Entry<String, String>> ERRORS = List.of(
            Map.entry("NOAUTH", "it needs a password"),
            Map.entry("WRONGPASS", "check the user and the password"),
            Map.entry("NOPERM", "the user lacks a right; see ACL LOG on the Redis node"),
            Map.entry("DENIED", "it runs in protected mode"),
            Map.entry("LOADING", "it is loading its data"),
            Map.entry("BUSY", "it is busy with a script"),
            Map.entry("OOM", "it is out of memory"),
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

    private static final int LONGEST = 200;

    private Failures() {}

    static boolean isNoScript(JedisDataException e) {
        return message(e).startsWith("NOSCRIPT");
    }

    static boolean isFull(JedisDataException e) {
        return message(e).startsWith("OOM");
    }

    /** Whether a server has refused the login, or this process its certificate. */
    static boolean isRefusal(Throwable e) {
        return e instanceof JedisDataException
                || e instanceof CertificateException
                || (e.getCause() != null && isRefusal(e.getCause()));
    }

    static String describe(Throwable e) {
        String text = reason(e).replaceAll("\\p{Cntrl}", " ");
        return text.length() > LONGEST ? text.substring(0, LONGEST) + "…" : text;
    }

    private static String reason(Throwable e) {
        if (e instanceof JedisAccessControlException) {
            return "it refused the user or a command: " + error(message(e));
        }
        if (e instanceof JedisDataException) {
            return error(message(e));
        }
        Throwable root = e;
        boolean tls = false;
        while (root.getCause() != null || root.getSuppressed().length > 0) {
            root = root.getCause() == null ? root.getSuppressed()[0] : root.getCause();
            tls |= root instanceof SSLException;
        }
        if (tls) {
            return "no TLS with it, or its certificate is not trusted: " + message(root);
        }
        if (root instanceof NodeResolver.NoResponseException) {
            return NO_DNS_RESPONSE;
        }
        if (root instanceof UnknownHostException) {
            // The resolver's message varies from call to call, but a node's reason must only change when its status
            // does.
            return "DNS has no address for its name";
        }
        if (root instanceof RuntimeException
                && !(root instanceof JedisException)
                && !(root instanceof IllegalStateException)) {
            // A failed cast, or a wrong index or number. Such a message does not help people.
            return NOT_REDIS;
        }
        String text = message(root);
        if (root instanceof JedisDataException) {
            return error(text);
        }
        return switch (text) {
            // This process closed it, because no answer came.
            case "Socket closed", "Socket is closed", "Attempting to read from a broken connection." ->
                "no answer in time";
            case "Unexpected end of stream." -> "it closed the connection";
            default -> text;
        };
    }

    /**
     * Repeats only words that are known here. Users choose the addresses of external nodes and read the result in a
     * status, so they must not learn what another service in the network answers.
     */
    private static String error(String line) {
        return ERRORS.stream()
                .filter(known -> line.equals(known.getKey()) || line.startsWith(known.getKey() + ' '))
                .findFirst()
                .map(known -> known.getKey() + ": " + known.getValue())
                .orElse(NOT_REDIS);
    }

    private static String message(Throwable e) {
        return e.getMessage() == null ? e.getClass().getSimpleName() : e.getMessage();
    }
}
