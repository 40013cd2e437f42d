package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The state of one term of leadership: its lease, its worker, and why and how it ends. A hand-over can be requested
 * several times while the granted validity expires, and those requests are merged. The state is saved with the lease,
 * so that the next process can resume the term after a restart. Thread-safe.
 */
final class Term {

    /**
     * The maximum validity that one response grants by default. It limits the duration of a hand-over that waits for no
     * worker, even with long leases.
     */
    static final Duration LONGEST_PROMISE = Duration.ofSeconds(10);

    /**
     * The default time for which a hand-over waits for a worker. It equals Kubernetes' default termination grace
     * period.
     */
    static final Duration HAND_OVER_TIMEOUT = Duration.ofSeconds(30);

    /** The first field of a serialized {@link Note}. An incompatible format needs a different value. */
    private static final String FORM = "term1";

    private static final String OF = " shards=";
    private static final String WORKER = " worker=";
    private static final String LEAVING = " leaving=";
    private static final String KEPT = " kept=";

    /**
     * The valid worker ids. They contain no spaces, so that they cannot be mistaken for another field of the saved
     * state.
     */
    private static final Pattern WORKER_NAME = Pattern.compile("[\\w-]{1,64}");

    /** The maximum length of a successor's name that is saved. No holder has a longer name. */
    private static final int LONGEST_SUCCESSOR = 317;

    final Lease lease;
    final Instant since;
    private final int shards;

    private @Nullable Reason reason;
    private Departure departure = Departure.IN_ORDER;
    private String successor = "";
    private Duration standDown = Duration.ZERO;
    private String worker = "";
    private @Nullable Tick leavingSince;
    private Optional<Tick> keptSince = Optional.empty();
    private boolean mayBeProlonged = true;

    private Term(Lease lease, Instant since, int shards) {
        this.shards = shards;
        this.lease = lease;
        this.since = since;
    }

    static Term begin(Lease lease, Instant since, int shards) {
        Term term = new Term(lease, since, shards);
        term.save();
        return term;
    }

    /** Restores a term from the state that an earlier process saved with the lease. */
    static Term resume(Lease lease, Note note) {
        Term term = new Term(lease, note.since, note.shards);
        term.reason = note.reason.orElse(null);
        term.departure = note.departure;
        term.successor = note.successor;
        term.standDown = note.standDown;
        term.worker = note.worker;
        term.leavingSince = note.leavingSince.orElse(null);
        term.keptSince = note.keptSince;
        return term;
    }

    /**
     * Records a request to end the term, and returns whether it is the first. The term keeps the first reason, the last
     * named successor and the longest backoff.
     */
    synchronized boolean leave(Reason why, String to, Duration standDownFor, Tick now) {
        boolean isFirst = reason == null;
        if (isFirst) {
            reason = why;
            leavingSince = now;
        }
        if (why == Reason.UNHEALTHY) {
            departure = Departure.VANISHED; // The application may still be working.
        }
        successor = to.isEmpty() ? successor : to;
        standDown = standDown.compareTo(standDownFor) < 0 ? standDownFor : standDown;
        save();
        return isFirst;
    }

    synchronized void nameSuccessor(String to) {
        successor = to;
        save();
    }

    synchronized void assign(String to) {
        if (!worker.equals(to)) {
            if (!WORKER_NAME.matcher(to).matches()) {
                throw new IllegalArgumentException(
                        "worker \"" + to + "\": use 1 to 64 letters, digits, hyphens and underscores");
            }
            worker = to;
            save();
        }
    }

    synchronized String worker() {
        return worker;
    }

    /**
     * Reserves the term for its worker for one lease duration, or cancels the reservation.
     *
     * @param since the time of the worker's last poll; empty if the worker has stopped
     */
    synchronized void keep(Optional<Tick> since) {
        keptSince = since;
        save();
    }

    synchronized Duration keptFor(Tick now) {
        return keptSince
                .map(since -> lease.leaseDuration().minusNanos(now.leastSince(since)))
                .filter(Duration::isPositive)
                .orElse(Duration.ZERO);
    }

    /**
     * The time left until the hand-over times out; negative if it has. Older sidecars did not save the start of a
     * hand-over, so the first call sets it if it is missing.
     */
    synchronized Duration handOverLeft(Duration timeout, Tick now) {
        if (leavingSince == null) {
            leavingSince = now;
            save();
        }
        return timeout.minusNanos(now.mostSince(leavingSince));
    }

    synchronized void stopProlonging() {
        mayBeProlonged = false;
    }

    synchronized boolean mayBeProlonged() {
        return mayBeProlonged
                && departure == Departure.IN_ORDER
                && (reason == Reason.RESIGNED || reason == Reason.HANDED_OVER || reason == Reason.FEWER_HOLDERS);
    }

    private void save() {
        String to = successor.length() > LONGEST_SUCCESSOR ? "" : successor;
        Optional<Tick> leaving = Optional.ofNullable(leavingSince).filter(_ -> !worker.isEmpty());
        lease.save(new Note(since, reason(), departure, standDown, to, worker, leaving, keptSince, shards).toText());
    }

    /** The first reason for which the term was requested to end; empty if there has been no such request. */
    synchronized Optional<Reason> reason() {
        return Optional.ofNullable(reason);
    }

    synchronized Departure departure() {
        return departure;
    }

    /** The holder that gets the first chance at the lock after this term; empty if none was named. */
    synchronized String successor() {
        return successor;
    }

    synchronized Duration standDown() {
        return standDown;
    }

    /**
     * The state of a term that is saved with its lease, and its text format.
     *
     * <p>Older versions parse the fields after the successor as part of the successor's name, which then matches no
     * waiter. Version 0.0.5 parses {@code keptSince} as part of {@code leavingSince}, which it then treats as unknown.
     *
     * @param worker the id of the assigned worker; empty if there is none or it is unknown
     * @param shards the lock's shard count; 0 if the lock has no shards or the count is unknown
     */
    record Note(
            Instant since,
            Optional<Reason> reason,
            Departure departure,
            Duration standDown,
            String successor,
            String worker,
            Optional<Tick> leavingSince,
            Optional<Tick> keptSince,
            int shards) {
        String toText() {
            return String.join(
                    " ",
                    FORM,
                    since.toString(),
                    reason.map(Reason::name).orElse(""),
                    departure.name(),
                    standDown.toString(),
                    successor
                            + (worker.isEmpty() ? "" : WORKER + worker)
                            + (leavingSince.isPresent() || keptSince.isPresent() ? LEAVING : "")
                            + leavingSince.map(Tick::toText).orElse("")
                            + keptSince.map(tick -> KEPT + tick.toText()).orElse("")
                            + (shards == 0 ? "" : OF + shards));
        }

        /**
         * Parses the format of {@link #toText}. Returns empty for any other format, or for a reason that this version
         * does not know.
         */
        static Optional<Note> parse(String text) {
            String[] parts = text.split(" ", 6);
            if (parts.length < 6 || !parts[0].equals(FORM)) {
                return Optional.empty();
            }
            String[] last = parts[5].split(OF, 2);
            String[] kept = last[0].split(KEPT, 2);
            String[] leaving = kept[0].split(LEAVING, 2);
            String[] names = leaving[0].split(WORKER, 2);
            try {
                return Optional.of(new Note(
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
