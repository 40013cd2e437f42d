package dev.holdfast.e2e;

import dev.holdfast.kit.CommandLine;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** The public images that the tests' pods use. If the cluster cannot pull them, environment variables name others. */
final class Images {

    private static final String REGISTRY = "docker.io/library/";
    private static final String PUBLIC_APP = "buildpack-deps:bookworm-curl";

    /** The public images of the examples, and the variable that replaces each one. */
    private static final Map<String, String> VARIABLE_BY_PUBLIC_IMAGE = Map.of(
            PUBLIC_APP,
            "HOLDFAST_E2E_APP_IMAGE",
            "postgres:17-alpine",
            "HOLDFAST_E2E_POSTGRES_IMAGE",
            "redis:7.2-alpine",
            "HOLDFAST_E2E_REDIS_IMAGE");

    private Images() {}

    /** Returns an image with perl, curl, sh, grep and kill. */
    static String app() {
        return System.getenv().getOrDefault("HOLDFAST_E2E_APP_IMAGE", PUBLIC_APP);
    }

    /** Returns the image that replaces the chart's Redis image, if there is one. */
    static Optional<String> redis() {
        return Optional.ofNullable(System.getenv("HOLDFAST_E2E_REDIS_IMAGE"));
    }

    /** The image of the example nightly-report, which this build creates. */
    static final String NIGHTLY_REPORT = "nightly-report:latest";

    /** Builds the image of holdfast-run, and returns its tar. */
    static Path buildSupervisor() {
        return Path.of(CommandLine.of(
                        Project.ROOT
                                .resolve("clients/go/cmd/holdfast-run/build")
                                .toString(),
                        Project.ROOT.resolve("e2e/target/run").toString())
                .timeout(Duration.ofMinutes(10))
                .output()
                .strip());
    }

    /** Returns all images that the examples may use. */
    static Set<String> exampleImages() {
        Set<String> images = new HashSet<>();
        VARIABLE_BY_PUBLIC_IMAGE.keySet().forEach(image -> images.add(REGISTRY + image));
        images.add(NIGHTLY_REPORT);
        images.add("spring-orders:latest");
        images.add("ghcr.io/holdfast-dev/run:0.1.0-SNAPSHOT");
        return images;
    }

    /** Replaces the images in a manifest with those of this run. */
    static String substituteImages(String yaml) {
        return substituteImages(yaml, System.getenv());
    }

    private static String substituteImages(String yaml, Map<String, String> environment) {
        String changed = yaml;
        for (var each : VARIABLE_BY_PUBLIC_IMAGE.entrySet()) {
            String image = environment.get(each.getValue());
            if (image != null) {
                // The tests' own manifests name no registry.
                for (String name : List.of(each.getKey(), REGISTRY + each.getKey())) {
                    changed = changed.replace("image: " + name + "\n", "image: " + image + "\n");
                }
            }
        }
        String redis = environment.get("HOLDFAST_E2E_REDIS_IMAGE");
        return redis == null ? changed : changed.replace("spec:\n  nodes:", "spec:\n  image: " + redis + "\n  nodes:");
    }
}
