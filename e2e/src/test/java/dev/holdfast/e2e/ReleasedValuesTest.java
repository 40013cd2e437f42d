package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.marcnuri.helm.Helm;
import dev.holdfast.kit.CommandLine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** The chart accepts the values of released versions, and they keep their meaning. */
class ReleasedValuesTest {

    static List<Path> files() {
        return Project.files(Project.COMPATIBILITY, "values.*\\.yaml");
    }

    /** Format 0 needs {@code --reset-then-reuse-values}, and its file does not have its defaults. */
    static List<Path> defaults() {
        return Project.files(Project.COMPATIBILITY, "values\\.yaml").stream()
                .filter(file -> !file.endsWith("8c2a253/values.yaml"))
                .toList();
    }

    @ParameterizedTest
    @MethodSource("files")
    void chartAcceptsTheFile(Path values) {
        assertThat(RenderedChart.chart(values).names("Deployment")).containsExactly("holdfast-operator");
    }

    /** With {@code helm upgrade --reuse-values}, the defaults of the release replace those of this chart. */
    @ParameterizedTest
    @MethodSource("defaults")
    void chartNeedsNoValueThatAReleaseLacks(Path defaults, @TempDir Path folder) throws IOException {
        Path chart = folder.resolve("holdfast");
        CommandLine.of("cp", "-r", Project.CHART.toString(), chart.toString()).output();
        Files.writeString(chart.resolve("values.yaml"), Project.read(defaults));

        assertThat(Manifests.read(RenderedChart.text(new Helm(chart).template())))
                .hasSameSizeAs(RenderedChart.chart().manifests());
    }

    /** The operator then keeps the setting of an existing set, whether or not Helm can look that set up. */
    @ParameterizedTest
    @MethodSource("defaults")
    void chartPassesNoTlsSettingUnlessTheValuesHaveOne(Path values) {
        assertThat(RenderedChart.chart(values)
                        .manifest("Deployment", "holdfast-operator")
                        .findValuesAsText("value"))
                .anyMatch(value -> value.contains("\"nodes\":3"))
                .noneMatch(value -> value.contains("\"tls\""));
    }

    @Test
    void olderNamesMeanTheSame() {
        assertThat(RenderedChart.chart(Project.COMPATIBILITY.resolve("8c2a253/values-complete.yaml")))
                .isEqualTo(RenderedChart.chart(Map.of(
                        "operator.secretPropagationTimeout",
                        "2m",
                        "clusterNodeSet.image",
                        "redis:7.2",
                        "clusterNodeSet.maxLeaseDuration",
                        "30s",
                        "policies.nodeSetInUse.enabled",
                        "true")));
    }

    @ParameterizedTest
    @CsvSource({
        "operator.secretsArriveWithin, 1m, operator.secretPropagationTimeout, 2m",
        "defaultNodeSet.nodes, 5, clusterNodeSet.nodes, 7",
        "defaultNodeSet.image, older, clusterNodeSet.image, newer"
    })
    void olderNameAppliesUnlessTodaysIsSet(String older, String olderValue, String name, String value) {
        assertThat(RenderedChart.chart(older, olderValue))
                .isEqualTo(RenderedChart.chart(name, olderValue))
                .isNotEqualTo(RenderedChart.chart());
        assertThat(RenderedChart.chart(older, olderValue, name, value)).isEqualTo(RenderedChart.chart(name, value));
    }

    @ParameterizedTest
    @CsvSource({"Enabled, Enabled", "On, Enabled", "Disabled, Disabled", "Off, Disabled"})
    void bothSpellingsOfTlsMeanTheSame(String written, String passed) {
        assertThat(RenderedChart.chart("clusterNodeSet.tls", written)
                        .manifest("Deployment", "holdfast-operator")
                        .findValuesAsText("value"))
                .anyMatch(value -> value.contains("\"tls\":\"" + passed + '"'));
    }

    @ParameterizedTest
    @CsvSource({
        "HoldfastTwoHolders, HoldfastTooManyHolders",
        "HoldfastLeaseExpired, HoldfastLeaseLost",
        "HoldfastClockAdmission, HoldfastClockRecovery"
    })
    void alertIsLeftOutByItsOlderName(String older, String name) {
        assertThat(RenderedChart.chart(
                                "monitoring.prometheusRule.enabled",
                                "true",
                                "monitoring.prometheusRule.withoutAlerts[0]",
                                older)
                        .manifest("PrometheusRule", "holdfast")
                        .findValuesAsText("alert"))
                .isNotEmpty()
                .doesNotContain(name);
    }
}
