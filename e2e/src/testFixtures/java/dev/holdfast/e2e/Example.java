package dev.holdfast.e2e;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** A folder in {@code examples}, which the tests apply as a user would. */
record Example(Path folder) {

    static Example named(String name) {
        return new Example(Project.ROOT.resolve("examples").resolve(name));
    }

    void applyTo(Kube kube) {
        applyTo(kube, UnaryOperator.identity());
    }

    /**
     * Applies the example with its own Redis nodes, which the test may break.
     *
     * @param spec more fields for the spec of the RedisNodeSet, as YAML
     */
    void applyWithNodes(Kube kube, String spec, UnaryOperator<String> change) {
        kube.apply(Images.substituteImages("""
                apiVersion: holdfast.dev/v1alpha1
                kind: RedisNodeSet
                metadata:
                  name: default
                spec:
                  nodes: 3
                %s""".formatted(spec.indent(2))));
        applyTo(
                kube,
                yaml -> change.apply(yaml.replaceAll(
                        "(kind: DistributedLock\\nmetadata:\\n  name: \\S+\\nspec:\\n)", "$1  nodeSet: default\n")));
    }

    /** Applies the locks first, because the pods name them. */
    void applyTo(Kube kube, UnaryOperator<String> change) {
        try (Stream<Path> files = Files.list(folder)) {
            List<Path> manifests = files.filter(file -> file.toString().endsWith(".yaml"))
                    .sorted(Comparator.comparing((Path file) -> !file.endsWith("lock.yaml")))
                    .toList();
            for (Path file : manifests) {
                kube.apply(Images.substituteImages(change.apply(Files.readString(file))));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
