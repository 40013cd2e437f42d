package dev.holdfast.redlock;

/** How much a test runs of what is random or repeated: a sample in each build, and all of it with {@code -Pnightly}. */
public final class Extent {
    private Extent() {}

    public static <T> T of(T sample, T all) {
        return Boolean.getBoolean("test.nightly") ? all : sample;
    }
}
