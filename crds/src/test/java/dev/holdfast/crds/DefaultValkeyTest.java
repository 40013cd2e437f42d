package dev.holdfast.crds;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** {@link RedisNodeSetSpec} alone decides the default version of Valkey. Each image in a page or a manifest follows it. */
class DefaultValkeyTest {

    private static final Pattern IMAGE = Pattern.compile("valkey/valkey:(\\d+\\.\\d+)");

    @Test
    void everyImageInAPageOrAManifestHasTheDefaultVersion() throws IOException {
        String version = versions(RedisNodeSetSpec.ofNodes(3, RedisNodeSetSpec.DEFAULT_MAX_LEASE)
                        .image())
                .getFirst();
        List<String> copies = new ArrayList<>();
        for (String start : List.of("README.md", "docs", "examples", "helm", "operator/src/test/resources")) {
            try (Stream<Path> files = Files.walk(Path.of("..", start))) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    versions(Files.readString(file, ISO_8859_1)).forEach(found -> copies.add(file + " has " + found));
                }
            }
        }

        assertThat(copies).isNotEmpty().allSatisfy(copy -> assertThat(copy).endsWith(" has " + version));
    }

    private static List<String> versions(String text) {
        return IMAGE.matcher(text).results().map(found -> found.group(1)).toList();
    }
}
