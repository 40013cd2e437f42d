package dev.holdfast.local;

/** A fatal error of the launcher. Its message is shown to the user as a single line. */
sealed class LocalFailure extends Exception {
    LocalFailure(String message) {
        super(message);
    }

    /** A usage error that the user can correct, such as an invalid option, an invalid file or a port in use. */
    static final class Usage extends LocalFailure {
        Usage(String message) {
            super(message);
        }
    }
}
