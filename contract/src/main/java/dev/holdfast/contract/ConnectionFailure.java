package dev.holdfast.contract;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** What a sidecar without a quorum has seen of the Redis nodes. It ends the message of its {@link CandidateReport} with that. */
public enum ConnectionFailure {
    NO_DNS_RESPONSE("no DNS response"),
    NO_SUCH_NAME("no such name"),
    PASSWORD_REFUSED("password refused"),
    TLS_FAILED("TLS failed"),
    CONNECTION_REFUSED("connection refused"),
    TIMEOUT("timeout");

    private final String suffix;

    ConnectionFailure(String text) {
        this.suffix = " (" + text + ")";
    }

    /** The same report, with this failure. */
    public CandidateReport addTo(CandidateReport report) {
        return new CandidateReport(report.cause(), report.message() + suffix);
    }

    /** See {@link ConditionMessage#connectionFailure}. */
    static Optional<ConnectionFailure> in(String message) {
        return Stream.of(values()).filter(it -> message.endsWith(it.suffix)).findFirst();
    }

    /** Of those that are equally common, the one that is declared first, because it says more. */
    public static Optional<ConnectionFailure> mostCommon(List<ConnectionFailure> seen) {
        return Stream.of(values())
                .filter(seen::contains)
                .min(Comparator.<ConnectionFailure>comparingInt(it -> -Collections.frequency(seen, it))
                        .thenComparing(Comparator.naturalOrder()));
    }
}
