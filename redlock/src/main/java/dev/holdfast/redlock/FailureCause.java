package dev.holdfast.redlock;

/**
 * A machine-readable cause of why a Redis node is unreachable or has no vote. Most failures have none of these causes.
 * {@link NodeStatus#reason} is the human-readable counterpart.
 *
 * @hidden
 */
public enum FailureCause {
    /**
     * The DNS lookup got no definite response, neither an address nor a denial.
     *
     * @hidden
     */
    NO_DNS_RESPONSE,
    /**
     * DNS has no address for the name.
     *
     * @hidden
     */
    NO_SUCH_NAME,
    /**
     * The password is wrong or missing.
     *
     * @hidden
     */
    PASSWORD_REFUSED,
    /**
     * The node does not support TLS, or its certificate is not trusted.
     *
     * @hidden
     */
    TLS_FAILED,
    /**
     * Nothing listens at the address.
     *
     * @hidden
     */
    CONNECTION_REFUSED,
    /**
     * The node has not accepted a connection, or has not responded, in time.
     *
     * @hidden
     */
    TIMEOUT,
    /**
     * The server is a replica, or has replicas.
     *
     * @hidden
     */
    REPLICATION,
    /**
     * New connections to the address of an external node reach different servers.
     *
     * @hidden
     */
    SEVERAL_SERVERS,
    /**
     * The other external nodes record that a newer server has replaced this one.
     *
     * @hidden
     */
    REPLACED,
    /**
     * Some process still uses a different server as this external node.
     *
     * @hidden
     */
    IN_USE
}
