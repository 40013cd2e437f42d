package dev.holdfast.redlock.internal;

/** Chooses how many schedules or seeds a test runs: a sample in each build, and all of them with {@code -Pnightly}. */
public final class SampleSize {
    private SampleSize() {}

    public static <T> T of(T sample, T all) {
        return Boolean.getBoolean("test.nightly") ? all : sample;
    }

    /** The same, but only a few in a build without slow tests, such as a plain {@code mvn verify}. */
    public static <T> T of(T few, T sample, T all) {
        return "any()".equals(System.getProperty("test.without")) ? few : of(sample, all);
    }
}
