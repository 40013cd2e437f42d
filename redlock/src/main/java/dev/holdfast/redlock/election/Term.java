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
 * One term of leadership, and why it ends. While promises run out, more reasons may follow the first. The lease is saved
 * with all of this, so that the next process can go on with the term. Thread-safe.
 */
final class Term {

    /** No response promises more than this, so a hand-over that waits for no worker takes no longer, even with long leases. */
    static final Duration LONGEST_PROMISE = Duration.ofSeconds(10);

    /** How long a hand-over waits for a worker by default. Kubernetes gives a pod the same time to stop. */
    static final Duration HAND_OVER_TIMEOUT = Duration.ofSeconds(30);

    /** Begins each note. Another form of the note needs another word. */
    private static final String FORM = "term1";

    private static final String OF = " shards=";
    private static final String WORKER = " worker=";
    private static final String LEAVING = " leaving=";
    private static final String KEPT = " kept=";

    /** Without spaces, so that it cannot pass for another field of the note. */
    private static final Pattern WORKER_NAME = Pattern.compile("[\\w-]{1,64}");

    /** Holders have no longer names. */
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

    /** The term that an earlier process saved with this note. */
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

    /** Adds a reason to end. Returns whether it is the first. */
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

    /** @param since the worker's last poll; empty if it has stopped */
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

    /** How long the hand-over may still wait for the worker. Older sidecars saved no start time, so the first call sets it. */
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

    /** The first reason to end; empty if there is none yet. */
    synchronized Optional<Reason> reason() {
        return Optional.ofNullable(reason);
    }

    synchronized Departure departure() {
        return departure;
    }

    /** Empty for none. */
    synchronized String successor() {
        return successor;
    }

    synchronized Duration standDown() {
        return standDown;
    }

    /**
     * A term without its lease. Older versions read the fields after the successor as part of it, which then matches no waiter.
     * Version 0.0.5 reads {@code keptSince} as a part of {@code leavingSince}, which it then takes for unknown.
     *
     * @param worker empty for none or unknown
     * @param shards how many the lock had; 0 for none or unknown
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

        /** Empty if the text has another form, or a reason that this version does not know. */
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
