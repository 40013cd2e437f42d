package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.mutex.KeyLease.Ending;
import dev.holdfast.sidecar.mutex.Mutex.Terms;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * The state that a restarted sidecar needs to resume a key. The engine saves it as text with the lease.
 *
 * <p>After an in-place upgrade or rollback, another version of the sidecar reads it. The text consists of
 * {@code name=value} fields, and a reader ignores unknown fields. Change the version only if an older reader must not
 * resume the key.
 *
 * @param terms the options of the original request, which a retry must match
 * @param leaseDuration the time from {@code renewedAt} to the application's deadline
 * @param isKnown whether the application has shown that it knows that it holds the key
 * @param leaving the reason for the hand-over; empty if none has begun
 */
record KeyNote(
        String id,
        Terms terms,
        Caller caller,
        Instant since,
        Duration leaseDuration,
        Tick renewedAt,
        boolean isKnown,
        Optional<Ending> leaving,
        Optional<Group> group) {

    private static final String VERSION = "1";

    /** The format version for a key in a group. It keeps an older sidecar without groups from resuming part of one. */
    private static final String VERSION_WITH_GROUP = "2";

    /** A reference to the key's {@link KeyGroup}: the group's lease id and its number of keys. */
    record Group(String id, int size) {}

    String text() {
        return "version=" + (group.isPresent() ? VERSION_WITH_GROUP : VERSION)
                + " id=" + id
                + " asked=" + terms.leaseDuration()
                + " patience=" + terms.patience()
                + " autoRenew=" + terms.autoRenew()
                + " caller=" + caller.kind()
                + " digest=" + caller.digest()
                + " since=" + since.toEpochMilli()
                + " lease=" + leaseDuration
                + " renewedAt=" + renewedAt.toText()
                + " known=" + isKnown
                + " leaving=" + leaving.map(Ending::name).orElse("")
                + group.map(its -> " group=" + its.id() + " groupSize=" + its.size())
                        .orElse("");
    }

    /**
     * Parses the saved text.
     *
     * @throws IllegalArgumentException if this version cannot read the text. The message never contains the lease id
     */
    static KeyNote parse(String text) {
        Map<String, String> fields = new HashMap<>();
        for (String field : text.split(" ", -1)) {
            int sign = field.indexOf('=');
            if (sign > 0) {
                fields.put(field.substring(0, sign), field.substring(sign + 1));
            }
        }
        boolean hasGroup = VERSION_WITH_GROUP.equals(field(fields, "version"));
        if (!hasGroup && !VERSION.equals(field(fields, "version"))) {
            throw new IllegalArgumentException(
                    "its note has version " + fields.get("version") + ", not " + VERSION + " or " + VERSION_WITH_GROUP);
        }
        try {
            return new KeyNote(
                    field(fields, "id"),
                    new Terms(
                            Duration.parse(field(fields, "asked")),
                            Duration.parse(field(fields, "patience")),
                            Boolean.parseBoolean(field(fields, "autoRenew"))),
                    new Caller(Caller.Kind.valueOf(field(fields, "caller")), field(fields, "digest")),
                    Instant.ofEpochMilli(Long.parseLong(field(fields, "since"))),
                    Duration.parse(field(fields, "lease")),
                    Tick.parse(field(fields, "renewedAt"))
                            .orElseThrow(() -> new IllegalArgumentException("its note has an invalid time")),
                    Boolean.parseBoolean(field(fields, "known")),
                    Optional.of(field(fields, "leaving"))
                            .filter(name -> !name.isEmpty())
                            .map(Ending::valueOf),
                    hasGroup
                            ? Optional.of(
                                    new Group(field(fields, "group"), Integer.parseInt(field(fields, "groupSize"))))
                            : Optional.empty());
        } catch (DateTimeException e) {
            throw new IllegalArgumentException("its note has an invalid duration", e);
        }
    }

    private static String field(Map<String, String> fields, String name) {
        String value = fields.get(name);
        if (value == null) {
            throw new IllegalArgumentException("its note lacks the field " + name);
        }
        return value;
    }
}
