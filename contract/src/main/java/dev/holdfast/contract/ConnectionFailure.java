package dev.holdfast.contract;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The reason why a sidecar without a quorum cannot connect to the Redis nodes. It is appended to the message of the
 * sidecar's {@link CandidateReport}.
 */
public enum ConnectionFailure {
    NO_DNS_RESPONSE("no DNS response"),
    NO_SUCH_NAME("no such name"),
    PASSWORD_REFUSED("password refused"),
    TLS_FAILED("TLS failed"),
    CONNECTION_REFUSED("connection refused"),
    TIMEOUT("timeout");

    private final String messageSuffix;

    ConnectionFailure(String text) {
        this.messageSuffix = " (" + text + ")";
    }

    /** Returns a copy of the report with this failure appended to its message. */
    public CandidateReport addTo(CandidateReport report) {
        return new CandidateReport(report.cause(), report.message() + messageSuffix);
    }

    /** Parses the failure at the end of a message. See {@link ConditionMessage#connectionFailure}. */
    static Optional<ConnectionFailure> parseFromMessage(String message) {
        return Stream.of(values())
                .filter(it -> message.endsWith(it.messageSuffix))
                .findFirst();
    }

    /**
     * Returns the most frequent failure in the list. A tie goes to the constant that is declared first, because it is
     * more specific.
     */
    public static Optional<ConnectionFailure> mostCommon(List<ConnectionFailure> seen) {
        return Stream.of(values())
                .filter(seen::contains)
                .min(Comparator.<ConnectionFailure>comparingInt(it -> -Collections.frequency(seen, it))
                        .thenComparing(Comparator.naturalOrder()));
    }
}
