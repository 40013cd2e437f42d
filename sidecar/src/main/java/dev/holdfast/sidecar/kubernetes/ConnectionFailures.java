package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.contract.ConnectionFailure;
import dev.holdfast.redlock.FailureCause;
import java.util.List;
import java.util.Optional;

/** Reduces the failures of all Redis nodes to one, so that the operator can give advice, and a pod's condition seldom changes. */
final class ConnectionFailures {

    private ConnectionFailures() {}

    static Optional<ConnectionFailure> of(List<FailureCause> causes) {
        return ConnectionFailure.mostCommon(
                causes.stream().flatMap(cause -> reported(cause).stream()).toList());
    }

    /** The engine is a library of its own, so it does not know the contract with the operator. */
    private static Optional<ConnectionFailure> reported(FailureCause cause) {
        return switch (cause) {
            case NO_DNS_RESPONSE -> Optional.of(ConnectionFailure.NO_DNS_RESPONSE);
            case NO_SUCH_NAME -> Optional.of(ConnectionFailure.NO_SUCH_NAME);
            case PASSWORD_REFUSED -> Optional.of(ConnectionFailure.PASSWORD_REFUSED);
            case TLS_FAILED -> Optional.of(ConnectionFailure.TLS_FAILED);
            case CONNECTION_REFUSED -> Optional.of(ConnectionFailure.CONNECTION_REFUSED);
            case TIMEOUT -> Optional.of(ConnectionFailure.TIMEOUT);
            // The status of the node set names these.
            case REPLICATION, SEVERAL_SERVERS, REPLACED, IN_USE -> Optional.empty();
        };
    }
}
