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
 * What the next process must know of a key to resume it. The engine saves this note with the lease.
 *
 * <p>After an upgrade or a rollback in place, another version of the sidecar reads it. The text consists of
 * {@code name=value} fields, and a reader ignores those that it does not know. Change the version only if an older
 * reader must not resume the key.
 *
 * @param terms of the request, which a repeated request must match
 * @param leaseDuration from {@code renewedAt} to the application's deadline
 * @param isKnown whether the application has shown that it knows of the key
 * @param leaving why a hand-over has begun, if it has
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

    /** A sidecar that knows no groups must not resume a part of one. */
    private static final String VERSION_WITH_GROUP = "2";

    /** The {@link KeyGroup} of a key, by the id of its lease and the number of its keys. */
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

    /** @throws IllegalArgumentException if this version cannot read the text. The message contains no lease id */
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
