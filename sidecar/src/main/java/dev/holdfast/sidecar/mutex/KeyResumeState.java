package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.mutex.KeyLease.EndReason;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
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
 * {@code name=value} fields, and a reader ignores unknown fields. Change {@link #FORMAT_VERSION} only if the
 * last release must not resume the key.
 *
 * @param options the options of the original request, which a retry must match
 * @param leaseDuration the time from {@code renewedAt} to the application's deadline
 * @param isAcknowledgedByCaller whether the application has shown that it knows that it holds the key
 * @param handOverReason the reason for the hand-over; empty if none has begun
 */
record KeyResumeState(
        String id,
        AcquireOptions options,
        Caller caller,
        Instant acquiredAt,
        Duration leaseDuration,
        Tick renewedAt,
        boolean isAcknowledgedByCaller,
        Optional<EndReason> handOverReason,
        Optional<GroupRef> group) {

    private static final String FORMAT_VERSION = "1";

    /**
     * The format version for a key that was acquired together with others. A note of this version must name its
     * group, so that a sidecar never resumes only some of a group's keys.
     */
    private static final String FORMAT_VERSION_WITH_GROUP = "2";

    /** A reference to the key's {@link KeyGroup}: the group's lease id and its number of keys. */
    record GroupRef(String id, int size) {}

    String serialize() {
        return "version=" + (group.isPresent() ? FORMAT_VERSION_WITH_GROUP : FORMAT_VERSION)
                + " id=" + id
                + " asked=" + options.leaseDuration()
                + " patience=" + options.waitTimeout()
                + " autoRenew=" + options.autoRenew()
                + options.pinAtLeast().map(time -> " pinAtLeast=" + time).orElse("")
                + " caller=" + caller.kind()
                + " digest=" + caller.identityHash()
                + " since=" + acquiredAt.toEpochMilli()
                + " lease=" + leaseDuration
                + " renewedAt=" + renewedAt.toText()
                + " known=" + isAcknowledgedByCaller
                + " leaving=" + handOverReason.map(EndReason::name).orElse("")
                + group.map(its -> " group=" + its.id() + " groupSize=" + its.size())
                        .orElse("");
    }

    /**
     * Parses the saved text.
     *
     * @throws IllegalArgumentException if this version cannot read the text. The message never contains the lease id
     */
    static KeyResumeState parse(String text) {
        Map<String, String> fields = new HashMap<>();
        for (String field : text.split(" ", -1)) {
            int sign = field.indexOf('=');
            if (sign > 0) {
                fields.put(field.substring(0, sign), field.substring(sign + 1));
            }
        }
        boolean hasGroup = FORMAT_VERSION_WITH_GROUP.equals(requiredField(fields, "version"));
        if (!hasGroup && !FORMAT_VERSION.equals(requiredField(fields, "version"))) {
            throw new IllegalArgumentException("its note has version " + fields.get("version") + ", not "
                    + FORMAT_VERSION + " or " + FORMAT_VERSION_WITH_GROUP);
        }
        try {
            Caller caller =
                    new Caller(Caller.Kind.valueOf(requiredField(fields, "caller")), requiredField(fields, "digest"));
            // Formats up to 7 saved a Dapr-style caller's key without a pin.
            Optional<Duration> pinAtLeast = caller.kind() == Caller.Kind.OWNER
                    ? Optional.of(Duration.ZERO)
                    : Optional.ofNullable(fields.get("pinAtLeast")).map(Duration::parse);
            return new KeyResumeState(
                    requiredField(fields, "id"),
                    new AcquireOptions(
                            Duration.parse(requiredField(fields, "asked")),
                            Duration.parse(requiredField(fields, "patience")),
                            Boolean.parseBoolean(requiredField(fields, "autoRenew")),
                            pinAtLeast),
                    caller,
                    Instant.ofEpochMilli(Long.parseLong(requiredField(fields, "since"))),
                    Duration.parse(requiredField(fields, "lease")),
                    Tick.parse(requiredField(fields, "renewedAt"))
                            .orElseThrow(() -> new IllegalArgumentException("its note has an invalid time")),
                    Boolean.parseBoolean(requiredField(fields, "known")),
                    Optional.of(requiredField(fields, "leaving"))
                            .filter(name -> !name.isEmpty())
                            .map(EndReason::valueOf),
                    hasGroup
                            ? Optional.of(new GroupRef(
                                    requiredField(fields, "group"),
                                    Integer.parseInt(requiredField(fields, "groupSize"))))
                            : Optional.empty());
        } catch (DateTimeException e) {
            throw new IllegalArgumentException("its note has an invalid duration", e);
        }
    }

    private static String requiredField(Map<String, String> fields, String name) {
        String value = fields.get(name);
        if (value == null) {
            throw new IllegalArgumentException("its note lacks the field " + name);
        }
        return value;
    }
}
