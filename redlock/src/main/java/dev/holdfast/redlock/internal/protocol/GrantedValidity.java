package dev.holdfast.redlock.internal.protocol;

import dev.holdfast.redlock.Tick;

/**
 * The validity that a lease has granted to its application.
 *
 * @param validUntil the latest time up to which the application may rely on the lock
 * @param isExtendable whether that time may still be extended. False once a hand-over has begun or the lease has ended
 */
public record GrantedValidity(Tick validUntil, boolean isExtendable) {

    public GrantedValidity nonExtendable() {
        return new GrantedValidity(validUntil, false);
    }

    /** Returns a copy whose validity lasts at least until this time. */
    public GrantedValidity extendedTo(Tick moment) {
        return new GrantedValidity(validUntil.max(moment), isExtendable);
    }
}
