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
                causes.stream().map(ConnectionFailures::reported).toList());
    }

    /** The engine is a library of its own, so it does not know the contract with the operator. */
    private static ConnectionFailure reported(FailureCause cause) {
        return switch (cause) {
            case NO_DNS_RESPONSE -> ConnectionFailure.NO_DNS_RESPONSE;
            case NO_SUCH_NAME -> ConnectionFailure.NO_SUCH_NAME;
            case PASSWORD_REFUSED -> ConnectionFailure.PASSWORD_REFUSED;
            case TLS_FAILED -> ConnectionFailure.TLS_FAILED;
            case CONNECTION_REFUSED -> ConnectionFailure.CONNECTION_REFUSED;
            case TIMEOUT -> ConnectionFailure.TIMEOUT;
        };
    }
}
