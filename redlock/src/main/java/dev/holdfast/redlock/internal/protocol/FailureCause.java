package dev.holdfast.redlock.internal.protocol;

import dev.holdfast.redlock.NodeStatus;

/**
 * A machine-readable cause of why a Redis node is unreachable or has no vote. Most failures have none of these causes.
 * {@link NodeStatus#reason} is the human-readable counterpart.
 */
public enum FailureCause {
    /**
     * The DNS lookup got no definite response, neither an address nor a denial.
     */
    NO_DNS_RESPONSE,
    /**
     * DNS has no address for the name.
     */
    NO_SUCH_NAME,
    /**
     * The password is wrong or missing.
     */
    PASSWORD_REFUSED,
    /**
     * The node does not support TLS, or its certificate is not trusted.
     */
    TLS_FAILED,
    /**
     * Nothing listens at the address.
     */
    CONNECTION_REFUSED,
    /**
     * The node has not accepted a connection, or has not responded, in time.
     */
    TIMEOUT,
    /**
     * The server is a replica, or has replicas.
     */
    REPLICATION,
    /**
     * New connections to the address of an external node reach different servers.
     */
    SEVERAL_SERVERS,
    /**
     * The other external nodes record that a newer server has replaced this one.
     */
    REPLACED,
    /**
     * Some process still uses a different server as this external node.
     */
    IN_USE
}
