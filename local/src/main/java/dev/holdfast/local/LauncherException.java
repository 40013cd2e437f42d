package dev.holdfast.local;

import dev.holdfast.logging.VisibleText;

/** A fatal error of the launcher. Its message is shown to the user as a single line, with invisible characters escaped. */
sealed class LauncherException extends Exception {
    LauncherException(String message) {
        super(VisibleText.escape(message));
    }

    /** A usage error that the user can correct, such as an invalid option, an invalid file or a port in use. */
    static final class UsageException extends LauncherException {
        UsageException(String message) {
            super(message);
        }
    }
}
