package dev.holdfast.kit;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;

/** Finds programs that are installed on this machine. */
public final class Executables {
    private Executables() {}

    /** Finds a program on the {@code PATH}. */
    public static Optional<Path> find(String name) {
        return findAll("PATH", name).findFirst();
    }

    /** Finds each program of this name in the folders that an environment variable lists. */
    public static Stream<Path> findAll(String variable, String name) {
        return Stream.ofNullable(System.getenv(variable))
                .flatMap(folders -> Stream.of(folders.split(File.pathSeparator)))
                .map(folder -> Path.of(folder, name))
                .filter(Files::isExecutable);
    }

    public static boolean has(String name) {
        return find(name).isPresent();
    }

    /** Names the first of these programs that is not on the {@code PATH}. */
    public static Optional<String> missing(String... names) {
        return Stream.of(names).filter(name -> !has(name)).findFirst().map(name -> "no " + name + " on the PATH");
    }
}
