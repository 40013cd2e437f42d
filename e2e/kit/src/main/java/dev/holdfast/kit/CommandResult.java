package dev.holdfast.kit;

/** The exit code and the output of a program that has ended. */
public record CommandResult(int code, String output) {

    public boolean succeeded() {
        return code == 0;
    }

    /** Returns the output, or throws if the program has failed. */
    public String orThrow() {
        if (!succeeded()) {
            throw new IllegalStateException("exit code " + code + ": " + output);
        }
        return output;
    }
}
