package dev.holdfast.redlock.internal.election;

import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.internal.lease.InternalLease;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The state of one term of leadership: its lease, its worker, and why and how it ends. A hand-over can be requested
 * several times while the granted validity expires, and those requests are merged. The state is saved with the lease,
 * so that the next process can resume the term after a restart. Thread-safe.
 */
final class Term {

    /**
     * The default limit of the validity that one response grants to the application. A hand-over waits for the granted
     * validity to expire, so this limit keeps hand-overs short even with long leases.
     */
    static final Duration DEFAULT_MAX_GRANTED_VALIDITY = Duration.ofSeconds(10);

    /** The first field of a serialized {@link SavedTerm}. An incompatible format needs a different value. */
    private static final String FORMAT_VERSION = "term1";

    private static final String SHARDS_FIELD_PREFIX = " shards=";
    private static final String WORKER_FIELD_PREFIX = " worker=";
    private static final String PREFIX_OF_HAND_OVER_START_TIME = " leaving=";
    private static final String PREFIX_OF_WORKER_RESERVATION_TIME = " kept=";

    /**
     * The valid worker ids. They contain no spaces, so that they cannot be mistaken for another field of the saved
     * state.
     */
    private static final Pattern WORKER_NAME_PATTERN = Pattern.compile("[\\w-]{1,64}");

    /** The maximum length of a successor's name that is saved. No holder has a longer name. */
    private static final int MAX_SUCCESSOR_NAME_LENGTH = 317;

    final InternalLease lease;
    final Instant startedAt;
    private final int shardCount;

    private @Nullable Reason requestedEndReason;
    private Departure releaseKind = Departure.IN_ORDER;
    private String successor = "";
    private Duration campaignBackoff = Duration.ZERO;
    private String workerId = "";
    private @Nullable Tick handOverStartedAt;
    private Optional<Tick> workerReservedAt = Optional.empty();

    /** The longest-lasting validity that a caller other than the worker may rely on; null if there is none. */
    private @Nullable LongestGrant grantToOtherCallers;

    private record LongestGrant(Tick at, Duration validFor) {}

    private Term(InternalLease lease, Instant since, int shardCount) {
        this.shardCount = shardCount;
        this.lease = lease;
        this.startedAt = since;
    }

    static Term begin(InternalLease lease, Instant since, int shardCount) {
        Term term = new Term(lease, since, shardCount);
        term.save();
        return term;
    }

    /** Restores a term from the state that an earlier process saved with the lease. */
    static Term resume(InternalLease lease, SavedTerm savedTerm, Supplier<Tick> clock) {
        Term term = new Term(lease, savedTerm.startedAt, savedTerm.shardCount);
        // The saved state does not say who has received the validity.
        term.recordGrantToOtherCallers(lease.promisedFor(), clock.get());
        term.requestedEndReason = savedTerm.requestedEndReason.orElse(null);
        term.releaseKind = savedTerm.releaseKind;
        term.successor = savedTerm.successor;
        term.campaignBackoff = savedTerm.campaignBackoff;
        term.workerId = savedTerm.workerId;
        term.handOverStartedAt = savedTerm.handOverStartedAt.orElse(null);
        term.workerReservedAt = savedTerm.workerReservedAt;
        return term;
    }

    /**
     * Records a request to end the term, and returns whether it is the first. Repeated requests are merged: the term
     * keeps the first request's {@link Reason}, the most recently named successor, and the longest backoff before the
     * next campaign.
     */
    synchronized boolean requestEnd(Reason reason, String namedSuccessor, Duration backoff, Tick now) {
        boolean isFirst = requestedEndReason == null;
        if (isFirst) {
            requestedEndReason = reason;
            handOverStartedAt = now;
        }
        if (reason == Reason.UNHEALTHY) {
            releaseKind = Departure.VANISHED; // The application may still be working.
        }
        successor = namedSuccessor.isEmpty() ? successor : namedSuccessor;
        campaignBackoff = campaignBackoff.compareTo(backoff) < 0 ? backoff : campaignBackoff;
        save();
        return isFirst;
    }

    synchronized void nameSuccessor(String namedSuccessor) {
        successor = namedSuccessor;
        save();
    }

    synchronized void assignWorker(String newWorkerId) {
        if (!workerId.equals(newWorkerId)) {
            if (!WORKER_NAME_PATTERN.matcher(newWorkerId).matches()) {
                throw new IllegalArgumentException(
                        "worker \"" + newWorkerId + "\": use 1 to 64 letters, digits, hyphens and underscores");
            }
            workerId = newWorkerId;
            save();
        }
    }

    synchronized String workerId() {
        return workerId;
    }

    /** Grants validity to a caller that is not the term's worker, so that {@link #revokeWorkerValidity} spares it. */
    synchronized Duration promiseToOtherCaller(Duration atMost, Supplier<Tick> clock) {
        Duration validFor = lease.promise(atMost);
        recordGrantToOtherCallers(validFor, clock.get());
        return validFor;
    }

    private void recordGrantToOtherCallers(Duration validFor, Tick now) {
        if (validFor.compareTo(remainingValidityOfOtherCallers(now)) > 0) {
            grantToOtherCallers = new LongestGrant(now, validFor);
        }
    }

    private Duration remainingValidityOfOtherCallers(Tick now) {
        Duration left = grantToOtherCallers == null
                ? Duration.ZERO
                : grantToOtherCallers.validFor.minusNanos(now.leastSince(grantToOtherCallers.at));
        return left.isNegative() ? Duration.ZERO : left;
    }

    /** Revokes the validity on which only the worker has relied. Call it only if the worker has exited. */
    synchronized void revokeWorkerValidity(Tick now) {
        lease.revokeValidityAfter(remainingValidityOfOtherCallers(now));
    }

    /**
     * Makes a hand-over wait for the worker until one lease duration after {@code since}, or cancels that reservation.
     *
     * @param since the time of the worker's last poll; empty if the worker has stopped
     */
    synchronized void setWorkerReservationStart(Optional<Tick> since) {
        workerReservedAt = since;
        save();
    }

    synchronized Duration remainingWorkerReservation(Tick now) {
        return workerReservedAt
                .map(since -> lease.leaseDuration().minusNanos(now.leastSince(since)))
                .filter(Duration::isPositive)
                .orElse(Duration.ZERO);
    }

    /**
     * How long the hand-over has lasted; zero if none has begun. A resumed term lacks the hand-over's start time if its
     * note has none, as in formats up to 3. In that case, the first call records {@code now} as the start.
     */
    synchronized Duration handOverDuration(Tick now) {
        if (handOverStartedAt == null && requestedEndReason != null) {
            handOverStartedAt = now;
            save();
        }
        return handOverStartedAt == null ? Duration.ZERO : Duration.ofNanos(now.mostSince(handOverStartedAt));
    }

    synchronized boolean mayExtendValidityInHandOver() {
        return releaseKind == Departure.IN_ORDER
                && (requestedEndReason == Reason.RESIGNED
                        || requestedEndReason == Reason.HANDED_OVER
                        || requestedEndReason == Reason.FEWER_HOLDERS);
    }

    private void save() {
        String to = successor.length() > MAX_SUCCESSOR_NAME_LENGTH ? "" : successor;
        Optional<Tick> leaving = Optional.ofNullable(handOverStartedAt).filter(_ -> !workerId.isEmpty());
        lease.save(new SavedTerm(
                        startedAt,
                        requestedEndReason(),
                        releaseKind,
                        campaignBackoff,
                        to,
                        workerId,
                        leaving,
                        workerReservedAt,
                        shardCount)
                .toText());
    }

    /** The first reason for which the term was requested to end; empty if there has been no such request. */
    synchronized Optional<Reason> requestedEndReason() {
        return Optional.ofNullable(requestedEndReason);
    }

    synchronized Departure releaseKind() {
        return releaseKind;
    }

    /** The holder that gets the first chance at the lock after this term; empty if none was named. */
    synchronized String successor() {
        return successor;
    }

    synchronized Duration campaignBackoff() {
        return campaignBackoff;
    }

    /**
     * The state of a term that is saved with its lease, and its text format.
     *
     * <p>New fields are appended to the text, so that the last release can still resume the term after a rollback. A
     * parser reads unknown fields as part of the last field that it knows, and so loses only that field's value.
     *
     * @param workerId the id of the assigned worker; empty if there is none or it is unknown
     * @param shardCount the lock's shard count; 0 if the lock has no shards or the count is unknown
     */
    record SavedTerm(
            Instant startedAt,
            Optional<Reason> requestedEndReason,
            Departure releaseKind,
            Duration campaignBackoff,
            String successor,
            String workerId,
            Optional<Tick> handOverStartedAt,
            Optional<Tick> workerReservedAt,
            int shardCount) {
        String toText() {
            return String.join(
                    " ",
                    FORMAT_VERSION,
                    startedAt.toString(),
                    requestedEndReason.map(Reason::name).orElse(""),
                    releaseKind.name(),
                    campaignBackoff.toString(),
                    successor
                            + (workerId.isEmpty() ? "" : WORKER_FIELD_PREFIX + workerId)
                            + (handOverStartedAt.isPresent() || workerReservedAt.isPresent()
                                    ? PREFIX_OF_HAND_OVER_START_TIME
                                    : "")
                            + handOverStartedAt.map(Tick::toText).orElse("")
                            + workerReservedAt
                                    .map(tick -> PREFIX_OF_WORKER_RESERVATION_TIME + tick.toText())
                                    .orElse("")
                            + (shardCount == 0 ? "" : SHARDS_FIELD_PREFIX + shardCount));
        }

        /**
         * Parses the format of {@link #toText}. Returns empty for any other format, or for a reason that this version
         * does not know.
         */
        static Optional<SavedTerm> parse(String text) {
            String[] parts = text.split(" ", 6);
            if (parts.length < 6 || !parts[0].equals(FORMAT_VERSION)) {
                return Optional.empty();
            }
            String[] last = parts[5].split(SHARDS_FIELD_PREFIX, 2);
            String[] kept = last[0].split(PREFIX_OF_WORKER_RESERVATION_TIME, 2);
            String[] leaving = kept[0].split(PREFIX_OF_HAND_OVER_START_TIME, 2);
            String[] names = leaving[0].split(WORKER_FIELD_PREFIX, 2);
            try {
                return Optional.of(new SavedTerm(
                        Instant.parse(parts[1]),
                        parts[2].isEmpty() ? Optional.empty() : Optional.of(Reason.valueOf(parts[2])),
                        Departure.valueOf(parts[3]),
                        Duration.parse(parts[4]),
                        names[0],
                        names.length == 1 ? "" : names[1],
                        leaving.length == 1 ? Optional.empty() : Tick.parse(leaving[1]),
                        kept.length == 1 ? Optional.empty() : Tick.parse(kept[1]),
                        last.length == 1 ? 0 : Integer.parseInt(last[1])));
            } catch (IllegalArgumentException | DateTimeParseException _) {
                return Optional.empty();
            }
        }
    }
}
