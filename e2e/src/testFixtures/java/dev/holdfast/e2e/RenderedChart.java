package dev.holdfast.e2e;

import com.fasterxml.jackson.databind.JsonNode;
import com.marcnuri.helm.Helm;
import com.marcnuri.helm.TemplateCommand;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The manifests that the chart renders for some values. */
record RenderedChart(List<JsonNode> manifests) {

    /** The oldest Kubernetes version that the chart supports. */
    private static final String MIN_KUBERNETES_VERSION = "1.30.0";

    /**
     * Renders the chart.
     *
     * @param values names and values, alternately
     */
    static RenderedChart chart(String... values) {
        Map<String, String> pairs = new LinkedHashMap<>();
        for (int i = 0; i < values.length; i += 2) {
            pairs.put(values[i], values[i + 1]);
        }
        return chart(pairs);
    }

    static RenderedChart chart(Map<String, String> values) {
        var template = new Helm(Project.CHART).template();
        values.forEach(template::set);
        return new RenderedChart(Manifests.read(text(template)));
    }

    /** Renders the chart with a values file. */
    static RenderedChart chart(Path values) {
        return new RenderedChart(Manifests.read(text(values)));
    }

    /** Returns the output of Helm for a values file. */
    static String text(Path values) {
        return text(new Helm(Project.CHART).template().withValuesFile(values));
    }

    /** Returns the output of Helm for a chart from any source. */
    static String text(TemplateCommand chart) {
        return chart.withName("holdfast")
                .withNamespace("holdfast-system")
                .withKubeVersion(MIN_KUBERNETES_VERSION)
                .call();
    }

    List<JsonNode> ofKind(String kind) {
        return manifests.stream()
                .filter(manifest -> manifest.at("/kind").asText().equals(kind))
                .toList();
    }

    List<String> names(String kind) {
        return ofKind(kind).stream()
                .map(manifest -> manifest.at("/metadata/name").asText())
                .toList();
    }

    JsonNode manifest(String kind, String name) {
        return ofKind(kind).stream()
                .filter(manifest -> manifest.at("/metadata/name").asText().equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("the chart has no " + kind + " " + name));
    }
}
