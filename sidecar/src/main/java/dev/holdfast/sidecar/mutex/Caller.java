package dev.holdfast.sidecar.mutex;

import java.util.HexFormat;

/**
 * How the application refers to a key besides the id of its lease. It is saved with the key, so that the next process
 * recognizes the caller after a restart.
 *
 * @param digest of the request's id or of the owner's name, as 32 hexadecimal digits; empty for the other kinds
 */
public record Caller(Kind kind, String digest) {

    /** A caller that uses only the id of the lease. */
    public static final Caller PLAIN = new Caller(Kind.PLAIN, "");

    /** A caller that holds the key with a stream. */
    public static final Caller STREAM = new Caller(Kind.STREAM, "");

    /**
     * Checks the digest.
     *
     * @throws IllegalArgumentException if it does not fit the kind
     */
    public Caller {
        int digits = kind == Kind.REQUEST || kind == Kind.OWNER ? 32 : 0;
        if (digest.length() != digits || !digest.chars().allMatch(HexFormat::isHexDigit)) {
            throw new IllegalArgumentException("a caller of kind " + kind + " needs a digest of " + digits + " digits");
        }
    }

    /** The names are saved, so they must stay. */
    public enum Kind {
        PLAIN,
        /** The caller may send its request again, with the same id. */
        REQUEST,
        /** The caller unlocks the key with the name of its owner, as in Dapr. */
        OWNER,
        /** The key ends with the caller's connection, and so with this process. */
        STREAM
    }
}
