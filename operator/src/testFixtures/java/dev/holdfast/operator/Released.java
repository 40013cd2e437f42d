package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.GenericKubernetesResource;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * The Kubernetes objects that a released version left on a cluster, from {@code compatibility/}. Each call reads the
 * files again, so tests may modify the objects.
 */
public record Released(Path folder) {

    private static final Path COMPATIBILITY_FOLDER = Path.of("../compatibility");
    /** The folders with objects of the API server. */
    private static final List<String> OBJECT_FOLDERS = List.of("resources", "managed", "secrets", "pods");

    /** All released versions, for {@code @MethodSource}. */
    public static Stream<Released> versions() {
        return files(COMPATIBILITY_FOLDER).filter(Files::isDirectory).map(Released::new);
    }

    /** The versions whose folder has a whole installation. The later folders have only what is new. */
    public static Stream<Released> complete() {
        return Stream.of("8c2a253", "6b8e1d52", "538a5c76", "fe749976", "eaf571bc")
                .map(Released::version);
    }

    /** The {@link #complete} versions since format 1, which keep the files of locks and nodes in Secrets. */
    public static Stream<Released> sinceFormat1() {
        return complete().filter(version -> !version.equals(version("8c2a253")));
    }

    /** The last release, which is the only one that runs beside the current code. */
    public static Released latest() {
        return version(text(COMPATIBILITY_FOLDER.resolve("latest")).strip());
    }

    /** The version of this commit. */
    public static Released version(String commit) {
        return new Released(COMPATIBILITY_FOLDER.resolve(commit));
    }

    /** The objects of this kind that the version wrote, in all namespaces. */
    public <T extends HasMetadata> List<T> list(Class<T> kind) {
        return objects()
                .filter(text -> Serialization.unmarshal(text, GenericKubernetesResource.class)
                        .getKind()
                        .equals(HasMetadata.getKind(kind)))
                .map(text -> Serialization.unmarshal(text, kind))
                .toList();
    }

    /** All objects as JSON. */
    Stream<String> objects() {
        return OBJECT_FOLDERS.stream()
                .map(folder::resolve)
                .filter(Files::isDirectory)
                .flatMap(Released::files)
                .map(Released::text);
    }

    /** The only object of this kind and name. */
    public <T extends HasMetadata> T object(Class<T> kind, String name) {
        List<T> found = list(kind).stream()
                .filter(object -> object.getMetadata().getName().equals(name))
                .toList();
        assertThat(found).as("%s %s in %s", kind.getSimpleName(), name, folder).hasSize(1);
        return found.getFirst();
    }

    /** Reads a file of the version's folder. */
    public String text(String file) {
        return text(folder.resolve(file));
    }

    private static String text(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Stream<Path> files(Path folder) {
        try (Stream<Path> files = Files.list(folder)) {
            return files.sorted().toList().stream();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public String toString() {
        return folder.getFileName().toString();
    }
}
