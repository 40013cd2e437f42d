package dev.holdfast.redlock;

/**
 * The validity that a lease has granted to its application.
 *
 * @param until the latest time up to which the application may rely on the lock
 * @param open whether that time may still be extended. False once a hand-over has begun or the lease has ended
 */
record Promises(Tick until, boolean open) {

    Promises closed() {
        return new Promises(until, false);
    }

    /** Returns a copy whose validity lasts at least until this time. */
    Promises including(Tick moment) {
        return new Promises(until.orLater(moment), open);
    }
}
