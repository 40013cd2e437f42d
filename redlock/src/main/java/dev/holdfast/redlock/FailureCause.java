package dev.holdfast.redlock;

/**
 * Why a Redis node is unreachable, for programs. Most failures have none of these causes. {@link NodeStatus#reason} is for people.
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
    TIMEOUT
}
