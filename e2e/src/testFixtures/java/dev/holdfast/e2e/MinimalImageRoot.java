package dev.holdfast.e2e;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.kit.CommandLine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Runs an image's entry point in a minimal root file system, on an emulated processor without AVX. It leaves out the
 * layers of the tests' base image, which has far more libraries than the production one.
 */
final class MinimalImageRoot implements AutoCloseable {

    static final String EMULATOR = "/usr/bin/qemu-x86_64-static";

    /** Of the packages libc6, zlib1g, libstdc++6 and libgcc-s1, which both distroless/cc-debian13 and Ubuntu have. */
    private static final List<String> LIBRARIES = List.of(
            "libc.so.6",
            "libdl.so.2",
            "libm.so.6",
            "libpthread.so.0",
            "librt.so.1",
            "libz.so.1",
            "libstdc++.so.6",
            "libgcc_s.so.1");

    /** Where eclipse-temurin has its Java. */
    private static final String BASE_IMAGE_JAVA_HOME = "/opt/java/openjdk";

    private final ImageTar image;
    private final Path root;
    private final Path log;
    private final List<Process> started = new ArrayList<>();

    MinimalImageRoot(String module, Path folder) {
        image = new ImageTar(Project.imageTar(module));
        root = image.unpack(folder, "app/", "opt/holdfast/");
        log = folder.resolve("log");
    }

    /** Takes a path without the first slash. */
    Path file(String path) throws IOException {
        Files.createDirectories(root.resolve(path).getParent());
        return root.resolve(path);
    }

    /** The process shares the network of this machine, and has no other variables. */
    Process start(Map<String, String> environment) throws IOException {
        List<String> command = new ArrayList<>(List.of("bwrap", "--bind", root.toString(), "/"));
        command.addAll(List.of("--proc /proc --dev /dev --unshare-pid --die-with-parent --clearenv".split(" ")));
        environment.forEach((name, value) -> command.addAll(List.of("--setenv", name, value)));

        List<String> files = new ArrayList<>(List.of(EMULATOR, "/lib64/ld-linux-x86-64.so.2"));
        LIBRARIES.forEach(library -> files.add("/lib/x86_64-linux-gnu/" + library));
        files.forEach(file -> command.addAll(List.of("--ro-bind", file, file)));

        List<String> entrypoint = new ArrayList<>(image.config()
                .path("Entrypoint")
                .valueStream()
                .map(JsonNode::asText)
                .toList());
        if (entrypoint.getFirst().equals("java")) {
            command.addAll(List.of("--ro-bind", System.getProperty("java.home"), BASE_IMAGE_JAVA_HOME));
            entrypoint.set(0, BASE_IMAGE_JAVA_HOME + "/bin/java");
        }
        command.addAll(
                List.of("--chdir", "/" + image.config().path("WorkingDir").asText()));
        command.addAll(List.of("--remount-ro", "/", EMULATOR, "-cpu", "Westmere"));
        command.addAll(entrypoint);
        started.add(CommandLine.of(command).start(log));
        return started.getLast();
    }

    String log() {
        return Project.read(log);
    }

    @Override
    public void close() {
        started.forEach(process -> process.destroyForcibly().onExit().join());
    }
}
