package dev.holdfast.redlock;

/** Until when an application may rely on a lock, and whether a later moment may still be promised. */
record Promises(Tick until, boolean open) {

    Promises closed() {
        return new Promises(until, false);
    }

    /** The same with one more promise. */
    Promises including(Tick moment) {
        return new Promises(until.orLater(moment), open);
    }
}
