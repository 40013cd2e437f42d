package dev.holdfast.redlock;

/**
 * The status of one Redis node, as this process sees it.
 *
 * @param reason a human-readable reason why the node does not vote or refuses acquisitions; otherwise empty
 * @param recoveredByClock how often this process ended the node's quarantine although too few other nodes had reported
 *     their greatest fencing token. Mutual exclusion held, but the order of fencing tokens depended on wall clocks
 */
public record NodeStatus(String address, State state, String reason, int recoveredByClock) {

    /** Whether the node votes. */
    public enum State {
        VOTING,
        QUARANTINED,
        UNREACHABLE
    }
}
