package dev.holdfast.redlock;

import dev.holdfast.redlock.Lease.Departure;
import java.time.Duration;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A lock's name and its settings.
 *
 * @param name unique within its node set; at most 512 printable ASCII characters without spaces
 * @param leaseDuration how long a contender must see a crashed holder's record unchanged before it takes the lock over
 * @param lockDelay how long the next holder waits before it starts, if the previous holder did not release the lock
 *     gracefully
 * @param maxHold how long a holder may keep the lock; absent for no limit
 * @param holders how many holders the lock may have at once. Each holder has a slot with its own lease and fencing
 *     tokens. Tokens of different slots are not comparable
 * @param permanent whether the nodes keep the lock's entry forever. Use false if the number of names is unbounded. The
 *     nodes then delete an entry a minute after a graceful release, and otherwise an hour or more after its last use
 */
public record Lock(
        String name,
        Duration leaseDuration,
        Duration lockDelay,
        Optional<Duration> maxHold,
        int holders,
        boolean permanent) {

    /** The maximum number of holders of a lock. It is limited because a waiter polls the nodes for each slot. */
    public static final int MOST_HOLDERS = 50;

    /**
     * The TTL of a non-permanent lock's entry after a graceful release. It is longer than a waiter needs to acquire the
     * lock.
     */
    private static final long RELEASED_ENTRY_TTL_MILLIS = 60_000;

    private static final Pattern VALID_NAME = Pattern.compile("[\\x21-\\x7e]{1,512}");
    private static final Pattern INVISIBLE = Pattern.compile("[^\\x20-\\x7e]");

    /** Validates all settings except the lease duration, which an acquisition checks against the node set. */
    public Lock {
        if (!VALID_NAME.matcher(name).matches()) {
            // The name may come from a user, and the message may end up in a log.
            String shown = INVISIBLE
                    .matcher(name.substring(0, Math.min(name.length(), 512)))
                    .replaceAll(found -> "<U+%04X>".formatted(found.group().codePointAt(0)));
            throw new IllegalArgumentException(
                    "lock name \"" + shown + "\": use 1 to 512 printable ASCII characters without spaces");
        }
        if (lockDelay.isNegative()) {
            throw new IllegalArgumentException("lockDelay is " + lockDelay + "; set 0 or more");
        }
        if (holders < 1 || holders > MOST_HOLDERS) {
            throw new IllegalArgumentException("holders is " + holders + "; set 1 to " + MOST_HOLDERS);
        }
        maxHold.ifPresent(bound -> {
            if (!bound.isPositive()) {
                throw new IllegalArgumentException("maxHold is " + bound + "; set more than 0, or leave it out");
            }
        });
    }

    /** A lock with one holder. */
    public Lock(
            String name, Duration leaseDuration, Duration lockDelay, Optional<Duration> maxHold, boolean permanent) {
        this(name, leaseDuration, lockDelay, maxHold, 1, permanent);
    }

    /** A lock whose entry the nodes keep forever. Use it for a few fixed names. */
    public static Lock named(String name, Duration leaseDuration) {
        return new Lock(name, leaseDuration, Duration.ZERO, Optional.empty(), true);
    }

    /** A lock whose entry the nodes delete after use. Use it for any number of names, such as one per order. */
    public static Lock key(String name, Duration leaseDuration) {
        return new Lock(name, leaseDuration, Duration.ZERO, Optional.empty(), false);
    }

    /**
     * Returns a copy with this number of holders. The number can change while the lock is held. On the nodes, the
     * additional slots are locks named {@code name#1}, {@code name#2} and so on, so no other lock may have these names.
     */
    public Lock withHolders(int number) {
        return new Lock(name, leaseDuration, lockDelay, maxHold, number, permanent);
    }

    /**
     * Returns one shard of this lock, as a separate lock with one holder. Shard 0 has this lock's name, and the others
     * are named {@code name#1}, {@code name#2} and so on, like slots.
     *
     * @hidden
     */
    public Lock shard(int number) {
        return new Lock(slotName(number), leaseDuration, lockDelay, Optional.empty(), permanent);
    }

    /**
     * Returns the name of a slot on the Redis nodes, where each slot is a separate lock. The first slot always has the
     * lock's own name.
     *
     * @hidden
     */
    public String slotName(int slot) {
        return slot == 0 ? name : name + '#' + slot;
    }

    /**
     * The TTL of this lock's entry on the nodes, in milliseconds from its last use; 0 means no expiry.
     *
     * @hidden
     */
    public long entryTtlMillis() {
        if (permanent) {
            return 0;
        }
        long lease =
                Math.max(10 * leaseDuration.toMillis(), Duration.ofMinutes(10).toMillis());
        return Math.max(Duration.ofHours(1).toMillis(), 2 * lease);
    }

    /**
     * The TTL of this lock's entry on the Redis nodes after a release, in milliseconds; 0 means no expiry.
     *
     * <ul>
     *   <li>A permanent lock's entry never expires.
     *   <li>After a graceful release, the TTL is short. Fencing tokens keep increasing without the entry, because the
     *       node then continues from its greatest token of any lock.
     *   <li>After any other release, the normal TTL applies, because the entry may record that the next holder must
     *       wait for {@code lockDelay}.
     * </ul>
     *
     * @hidden
     */
    public long entryTtlMillis(Departure departure) {
        return permanent || departure != Departure.IN_ORDER ? entryTtlMillis() : RELEASED_ENTRY_TTL_MILLIS;
    }
}
