package dev.holdfast.sidecar.mutex;

import java.util.HexFormat;

/**
 * How the caller that acquired a key identifies itself in addition to the lease id, such as by a request id or an owner
 * name. It is saved with the key, so that a restarted sidecar recognizes the caller.
 *
 * @param identityHash a hash of the request id or the owner name, as 32 hexadecimal digits; empty for the other kinds
 */
public record Caller(Kind kind, String identityHash) {

    /** A caller that refers to its key only by the lease id. */
    public static final Caller IDENTIFIED_BY_LEASE_ID_ONLY = new Caller(Kind.PLAIN, "");

    /** A caller that holds its key for as long as its event stream is open. */
    public static final Caller STREAM = new Caller(Kind.STREAM, "");

    /**
     * Validates the identity hash.
     *
     * @throws IllegalArgumentException if the hash's format does not match the kind
     */
    public Caller {
        int digits = kind == Kind.REQUEST || kind == Kind.OWNER ? 32 : 0;
        if (identityHash.length() != digits || !identityHash.chars().allMatch(HexFormat::isHexDigit)) {
            throw new IllegalArgumentException("a caller of kind " + kind + " needs a digest of " + digits + " digits");
        }
    }

    /** How a caller refers to its key. The constant names are written to saved state, so they must not change. */
    public enum Kind {
        PLAIN,
        /** The caller sent a request id, with which it may retry the same request. */
        REQUEST,
        /** The caller sent an owner name, and unlocks the key with that name, as in Dapr's lock API. */
        OWNER,
        /** The key is released when the caller's connection closes, so it cannot survive a sidecar restart. */
        STREAM
    }
}
