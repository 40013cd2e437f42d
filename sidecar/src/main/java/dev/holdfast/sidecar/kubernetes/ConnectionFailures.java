package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.contract.ConnectionFailure;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import java.util.List;
import java.util.Optional;

/**
 * Reduces the connection failures of all Redis nodes to the most common one. That lets the operator give advice, and
 * keeps the pod's condition from changing often.
 */
final class ConnectionFailures {

    private ConnectionFailures() {}

    static Optional<ConnectionFailure> mostCommon(List<FailureCause> causes) {
        return ConnectionFailure.mostCommon(causes.stream()
                .flatMap(cause -> toReportedFailure(cause).stream())
                .toList());
    }

    /**
     * Maps the engine's failure cause to the one that is reported to the operator. The two enums are separate because
     * the engine is a standalone library, which does not depend on the contract module.
     */
    private static Optional<ConnectionFailure> toReportedFailure(FailureCause cause) {
        return switch (cause) {
            case NO_DNS_RESPONSE -> Optional.of(ConnectionFailure.NO_DNS_RESPONSE);
            case NO_SUCH_NAME -> Optional.of(ConnectionFailure.NO_SUCH_NAME);
            case PASSWORD_REFUSED -> Optional.of(ConnectionFailure.PASSWORD_REFUSED);
            case TLS_FAILED -> Optional.of(ConnectionFailure.TLS_FAILED);
            case CONNECTION_REFUSED -> Optional.of(ConnectionFailure.CONNECTION_REFUSED);
            case TIMEOUT -> Optional.of(ConnectionFailure.TIMEOUT);
            // The status of the RedisNodeSet already reports these causes.
            case REPLICATION, SEVERAL_SERVERS, REPLACED, IN_USE -> Optional.empty();
        };
    }
}
