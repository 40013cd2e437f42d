package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * One term of leadership, and why it ends. While promises run out, more reasons may follow the first. The lease is saved
 * with all of this, so that the next process can go on with the term.
 */
final class Term {

    /** Begins each note. Another form of the note needs another word. */
    private static final String FORM = "term1";

    private static final String OF = " shards=";

    /** Holders have no longer names. */
    private static final int LONGEST_SUCCESSOR = 317;

    final Lease lease;
    final Instant since;
    private final int shards;

    // Only the election's inputs use these fields.
    private @Nullable Reason reason;
    private Departure departure = Departure.IN_ORDER;
    private String successor = "";
    private Duration standDown = Duration.ZERO;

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
        return term;
    }

    /** Adds a reason to end. Returns whether it is the first. */
    boolean leave(Reason why, String to, Duration standDownFor) {
        boolean isFirst = reason == null;
        if (isFirst) {
            reason = why;
        }
        if (why == Reason.UNHEALTHY) {
            departure = Departure.VANISHED; // The application may still be working.
        }
        successor = to.isEmpty() ? successor : to;
        standDown = standDown.compareTo(standDownFor) < 0 ? standDownFor : standDown;
        save();
        return isFirst;
    }

    void nameSuccessor(String to) {
        successor = to;
        save();
    }

    private void save() {
        String to = successor.length() > LONGEST_SUCCESSOR ? "" : successor;
        lease.save(new Note(since, reason(), departure, standDown, to, shards).toText());
    }

    /** The first reason to end; empty if there is none yet. */
    Optional<Reason> reason() {
        return Optional.ofNullable(reason);
    }

    Departure departure() {
        return departure;
    }

    /** Empty for none. */
    String successor() {
        return successor;
    }

    Duration standDown() {
        return standDown;
    }

    /**
     * A term without its lease.
     *
     * @param shards how many the lock had; 0 for none or unknown. Older versions read it as part of the successor, which then matches no waiter
     */
    record Note(
            Instant since,
            Optional<Reason> reason,
            Departure departure,
            Duration standDown,
            String successor,
            int shards) {
        String toText() {
            return String.join(
                    " ",
                    FORM,
                    since.toString(),
                    reason.map(Reason::name).orElse(""),
                    departure.name(),
                    standDown.toString(),
                    shards == 0 ? successor : successor + OF + shards);
        }

        /** Empty if the text has another form, or a reason that this version does not know. */
        static Optional<Note> parse(String text) {
            String[] parts = text.split(" ", 6);
            if (parts.length < 6 || !parts[0].equals(FORM)) {
                return Optional.empty();
            }
            String[] last = parts[5].split(OF, 2);
            try {
                return Optional.of(new Note(
                        Instant.parse(parts[1]),
                        parts[2].isEmpty() ? Optional.empty() : Optional.of(Reason.valueOf(parts[2])),
                        Departure.valueOf(parts[3]),
                        Duration.parse(parts[4]),
                        last[0],
                        last.length == 1 ? 0 : Integer.parseInt(last[1])));
            } catch (IllegalArgumentException | DateTimeParseException _) {
                return Optional.empty();
            }
        }
    }
}
