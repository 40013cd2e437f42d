package dev.holdfast.e2e;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.kit.CommandLine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** An image in the format of {@code docker save}. This class uses the tar command to read and change it. */
record ImageTar(Path file) {

    private static final String MANIFEST = "manifest.json";

    /** Returns the image's full name, such as ghcr.io/holdfast-dev/sidecar:0.1.0. */
    String name() {
        return manifest().at("/0/RepoTags/0").asText();
    }

    /** Returns the image's configuration, with its user, labels and ports. */
    JsonNode config() {
        String name = manifest().at("/0/Config").asText();
        return Kube.json(run(Path.of("."), "tar", "-xOf", file.toAbsolutePath().toString(), name))
                .at("/config");
    }

    /**
     * Unpacks some folders of the image as containers see them, with later layers over earlier ones. Returns the folder
     * that contains them.
     */
    Path unpack(Path folder, String... within) {
        try {
            Path content = Files.createDirectory(folder.resolve("content"));
            Path root = Files.createDirectory(folder.resolve("root"));
            run(content, "tar", "-xf", file.toAbsolutePath().toString());
            for (JsonNode layer : manifest().at("/0/Layers")) {
                String tar = content.resolve(layer.asText()).toString();
                List<String> names = run(root, "tar", "-tf", tar)
                        .lines()
                        .filter(name -> !name.endsWith("/") && Stream.of(within).anyMatch(name::startsWith))
                        .toList();
                if (!names.isEmpty()) {
                    List<String> unpack = new ArrayList<>(List.of("tar", "--no-same-owner", "-xf", tar));
                    unpack.addAll(names);
                    run(root, unpack.toArray(String[]::new));
                }
            }
            return root;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private JsonNode manifest() {
        return Kube.json(run(Path.of("."), "tar", "-xOf", file.toAbsolutePath().toString(), MANIFEST));
    }

    String repository() {
        return name().substring(0, name().lastIndexOf(':'));
    }

    String tag() {
        return name().substring(name().lastIndexOf(':') + 1);
    }

    /** Writes a copy of the image with another tag into a folder. */
    ImageTar copyWithTag(String tag, Path folder) {
        Path copy = folder.resolve(tag + ".tar").toAbsolutePath();
        try {
            Path content = Files.createDirectory(folder.resolve(tag));
            run(content, "tar", "-xf", file.toAbsolutePath().toString());
            Path manifest = content.resolve(MANIFEST);
            Files.writeString(manifest, Files.readString(manifest).replace(name(), repository() + ":" + tag));
            List<String> pack = new ArrayList<>(List.of("tar", "-cf", copy.toString()));
            try (Stream<Path> files = Files.list(content)) {
                files.map(it -> it.getFileName().toString()).sorted().forEach(pack::add);
            }
            run(content, pack.toArray(String[]::new));
            return new ImageTar(copy);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String run(Path folder, String... command) {
        return CommandLine.of(command)
                .in(folder)
                .timeout(CommandLine.NO_TIMEOUT)
                .output();
    }
}
