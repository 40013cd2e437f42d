package dev.holdfast.kit;

import java.nio.file.Path;

/** The JDK of this process. The programs on the {@code PATH} may belong to an older one. */
public final class Jdk {
    private Jdk() {}

    /** Returns the path of a program such as {@code java} or {@code keytool}. */
    public static String program(String name) {
        return Path.of(System.getProperty("java.home"), "bin", name).toString();
    }

    /** Returns the class path of the running tests or benchmarks. */
    public static String classPath() {
        return System.getProperty("surefire.test.class.path", System.getProperty("java.class.path"));
    }
}
