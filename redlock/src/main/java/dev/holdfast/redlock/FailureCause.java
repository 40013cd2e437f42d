package dev.holdfast.redlock;

/**
 * Why a Redis node is unreachable or has no vote, for programs. Most failures have none of these causes. {@link NodeStatus#reason} is for people.
 *
 * @hidden
 */
public enum FailureCause {
    /**
     * DNS has said neither yes nor no.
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
     * The node speaks no TLS, or its certificate is not trusted.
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
     * The other external nodes record a later server in this one's place.
     *
     * @hidden
     */
    REPLACED,
    /**
     * Some process uses another server in the place of this external node.
     *
     * @hidden
     */
    IN_USE
}
