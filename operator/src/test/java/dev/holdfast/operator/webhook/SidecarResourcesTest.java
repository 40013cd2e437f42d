package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.fabric8.kubernetes.api.model.LimitRange;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Quantity;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import io.fabric8.kubernetes.api.model.ResourceRequirementsBuilder;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Results are written as request and limit of CPU, then those of memory. */
class SidecarResourcesTest {

    static final ResourceRequirements OF_CHART = new ResourceRequirementsBuilder()
            .addToRequests(Map.of("cpu", new Quantity("10m"), "memory", new Quantity("96Mi")))
            .addToLimits("memory", new Quantity("160Mi"))
            .build();

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
                                       |                                                      | 10m - 96Mi 160Mi
            @cpu-request: ' 0.25 '     |                                                      | 250m - 96Mi 160Mi
            @cpu-request: ''           |                                                      | 10m - 96Mi 160Mi
            @cpu-request: '0'          |                                                      | 0 - 96Mi 160Mi
            @cpu-limit: '1'            |                                                      | 10m 1 96Mi 160Mi
            @memory-request: 0.25Gi    |                                                      | 10m - 256Mi 256Mi
            @memory-limit: 200M        |                                                      | 10m - 96Mi 200000000
                                       | min: {cpu: 100m, memory: 90Mi}                       | 100m - 96Mi 160Mi
                                       | min: {memory: 256Mi}                                 | 10m - 256Mi 256Mi
                                       | max: {cpu: 2, memory: 128Mi}                         | 10m 2 96Mi 128Mi
                                       | default: {cpu: 500m}                                 | 10m 500m 96Mi 160Mi
                                       | default: {cpu: 20m}                                  | 10m 50m 96Mi 160Mi
                                       | default: {cpu: 2}, maxLimitRequestRatio: {cpu: 4}    | 25m 100m 96Mi 160Mi
                                       | maxLimitRequestRatio: {cpu: 50, memory: 1}           | 10m 500m 160Mi 160Mi
                                       | maxLimitRequestRatio: {memory: 1500m}                | 10m - 107Mi 160Mi
            @cpu-request: '1'          | default: {cpu: 500m}                                 | 1 1 96Mi 160Mi
            @cpu-limit: '1'            | maxLimitRequestRatio: {cpu: 4}                       | 250m 1 96Mi 160Mi
            @cpu-limit: 403m           | maxLimitRequestRatio: {cpu: 4030m}                   | 101m 403m 96Mi 160Mi
            @memory-request: 64Mi      | maxLimitRequestRatio: {memory: 2}                    | 10m - 64Mi 128Mi
            """)
    void theSidecarGetsWhatThePodAsksForAndTheNamespaceAllows(
            @Nullable String annotations, @Nullable String range, String result) throws PodRejectedException {
        assertThat(chosen(TestPod.of(annotations, "", ""), OF_CHART, range)).isEqualTo(result);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            @memory-limit: 256mi       |                      | is "256mi", which is no quantity of memory; write for example 160Mi
            @memory-limit: 256MB       |                      | no quantity of memory
            @memory-limit: 256 Mi      |                      | no quantity of memory
            @memory-limit: '1e999999999' |                    | no quantity of memory
            @cpu-request: '0,5'        |                      | no quantity of cpu; write for example 100m
            @cpu-request: -100m        |                      | no quantity of cpu
            @cpu-request: '100'        |                      | its unit is wrong or missing
            @cpu-limit: 500M           |                      | its unit is wrong or missing
            @memory-request: 128m      |                      | its unit is wrong or missing
            @memory-limit: '256'       |                      | its unit is wrong or missing
            @memory-limit: 64Mi        |                      | the sidecar needs at least 96Mi
            @memory-limit: '0'         |                      | the sidecar needs at least 96Mi
            @cpu-limit: 10m            |                      | the sidecar needs at least 50m
            @cpu-request: 1, @cpu-limit: 500m |               | more than the 500m of holdfast.dev/sidecar-cpu-limit
            @cpu-request: 20m          | min: {cpu: 100m}     | LimitRange "rules" demands at least 100m
            @memory-limit: 1Gi         | max: {memory: 512Mi} | LimitRange "rules" allows at most 512Mi
                                       | max: {memory: 64Mi}  | at most 64Mi of memory, but Holdfast's sidecar needs 96Mi
            @cpu-request: 10m          | maxLimitRequestRatio: {cpu: 2} | demands at least 25m for a limit of 50m
            """)
    void whatCannotWorkIsRefusedInWords(@Nullable String annotations, @Nullable String range, String reason) {
        assertThatThrownBy(() -> chosen(TestPod.of(annotations, "", ""), OF_CHART, range))
                .isInstanceOf(PodRejectedException.class)
                .hasMessageContaining(reason);
    }

    /** A pod with limits of its own arrives with requests too, because the API server has filled them in. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            resources: {requests: {memory: 1Gi}}                                     | 10m - 96Mi 160Mi
            resources: {requests: {memory: 100Mi, cpu: 200m}}                        | 0 - 50Mi 160Mi
            resources: {requests: {cpu: 200m, memory: 50Mi}, limits: {memory: 128Mi}} | 10m - 78Mi 128Mi
            resources: {requests: {cpu: 1}}, initContainers: [{resources: {limits: {cpu: 995m}}}] | 5m - 96Mi 160Mi
            resources: {requests: {cpu: 1}}, initContainers: [{restartPolicy: Always, resources: {requests: {cpu: 797m}}}] | 3m - 96Mi 160Mi
            """)
    void theSidecarFitsIntoTheResourcesOfTheWholePod(String spec, String result) throws PodRejectedException {
        TestPod pod = TestPod.of("", "resources: {requests: {cpu: 200m, memory: 50Mi}}", spec);

        assertThat(chosen(pod, OF_CHART, null)).isEqualTo(result);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                               |                         |                                                   | 1   |                  | 10m -
                               | requests: {cpu: 100m}   |                                                   | 1   |                  | 10m -
                               | requests: {cpu: 850m}   |                                                   | 1   |                  | 85m -
                               | limits: {cpu: 500m}     |                                                   | 1   |                  | 50m -
                               | requests: {cpu: 8}      |                                                   | 1   |                  | 100m -
                               | requests: {cpu: 200m}   |                                                   | 50  |                  | 50m -
                               |                         |                                                   | 256 |                  | 100m -
                               | requests: {cpu: 200m}   | initContainers: [{resources: {requests: {cpu: 4}}}] | 1 |                  | 20m -
                               | requests: {cpu: 200m}   | initContainers: [{restartPolicy: Always, resources: {requests: {cpu: 100m}}}] | 1 | | 30m -
                               |                         | resources: {requests: {cpu: 700m}}                | 1   |                  | 70m -
                               | requests: {cpu: 680m}   | resources: {requests: {cpu: 700m}}                | 1   |                  | 20m -
            @cpu-request: 15m  | requests: {cpu: 850m}   |                                                   | 1   |                  | 15m -
            @cpu-limit: 60m    | requests: {cpu: 850m}   |                                                   | 1   |                  | 60m 60m
                               | requests: {cpu: 850m}   |                                                   | 1   | default: {cpu: 70m} | 70m 70m
                               | requests: {cpu: 850m}   |                                                   | 1   | min: {cpu: 200m} | 200m -
            """)
    void automaticCpuRequestFollowsThePodAndGivesWayToAllRules(
            @Nullable String annotations,
            @Nullable String resources,
            @Nullable String spec,
            int ofLocks,
            @Nullable String range,
            String cpu)
            throws PodRejectedException {
        TestPod pod = TestPod.of(annotations, "resources: {" + Objects.toString(resources, "") + "}", spec);

        ResourceRequirements configured =
                AutoCpuRequest.withAutoRequest(pod.model().getSpec(), ofLocks, OF_CHART);

        assertThat(chosen(pod, configured, range)).isEqualTo(cpu + " 96Mi 160Mi");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                              | requests: {cpu: 1}                                       |                                                       |
                              | requests: {cpu: 1}                                       | resources: {requests: {cpu: 1010m}}                   |
                              | requests: {cpu: 1}                                       | resources: {requests: {cpu: 1004m}}                   | 4m of the 10m of cpu
            @cpu-request: '0' | requests: {cpu: 1}                                       | resources: {requests: {cpu: 1}}                       |
                              | requests: {memory: 1Gi}                                  | resources: {requests: {memory: 1Gi}, limits: {memory: 2Gi}} |
                              | requests: {memory: 1Gi}                                  | resources: {requests: {memory: 1Gi}, limits: {memory: 1Gi}} | 0 of the 96Mi of memory
                              | requests: {cpu: 1}                                       | resources: {limits: {memory: 64Mi}}                   | needs a limit of 96Mi
                              | requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 1, memory: 1Gi} |                                                 | from Guaranteed to Burstable
                              | requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 2, memory: 1Gi} |                                                 |
                              | requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 1, memory: 1Gi} | initContainers: [{name: prepare}]               |
                              | requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 1, memory: 1Gi} | resources: {requests: {cpu: 2, memory: 2Gi}, limits: {cpu: 2, memory: 2Gi}} |
            @cpu-request: 50m, @cpu-limit: 50m | requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 1, memory: 1Gi} |                                | from Guaranteed to Burstable
            @cpu-request: 50m, @cpu-limit: 50m, @memory-request: 160Mi | requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 1, memory: 1Gi} |        |
            """)
    void podIsWarnedIfItLeavesNoRoomOrLosesItsClass(
            @Nullable String annotations, String resources, @Nullable String spec, @Nullable String warning)
            throws PodRejectedException {
        Pod pod =
                TestPod.of(annotations, "resources: {" + resources + "}", spec).model();

        List<String> warnings =
                SidecarResources.warnings(pod, OF_CHART, SidecarResources.of(pod, OF_CHART, List.of()), List.of());

        assertThat(warnings)
                .hasSize(warning == null ? 0 : 1)
                .allSatisfy(text -> assertThat(text).contains(warning));
    }

    @ParameterizedTest
    @CsvSource({"1, 1, 1", "17, 1, 17", "2, 2, 22", "50, 50, 70"})
    void severalElectionsNeedMoreThanTheirSum(int locksAndShards, int leaderLocks, int millicores) {
        assertThat(AutoCpuRequest.millicoresForLocks(locksAndShards, leaderLocks))
                .isEqualTo(millicores);
    }

    @Test
    void warningNamesWhatALimitRangeDemands() throws PodRejectedException {
        Pod pod = TestPod.of("", "resources: {requests: {cpu: 100m}}", "resources: {requests: {cpu: 150m}}")
                .model();
        List<LimitRange> ranges = List.of(range("min: {cpu: 100m}"));

        assertThat(SidecarResources.warnings(pod, OF_CHART, SidecarResources.of(pod, OF_CHART, ranges), ranges))
                .singleElement()
                .asString()
                .contains("50m of the 100m of cpu");
    }

    @Test
    void sidecarWithoutResourcesMayBeGuaranteedByALimitRange() {
        ResourceRequirements none = new ResourceRequirements();
        Pod pod = TestPod.of("", "resources: {requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 1, memory: 1Gi}}", "")
                .model();

        assertThat(SidecarResources.warnings(pod, none, none, List.of())).hasSize(1);
        assertThat(SidecarResources.warnings(pod, none, none, List.of(range("default: {cpu: 1, memory: 1Gi}"))))
                .isEmpty();
    }

    @Test
    void withoutValuesOfTheChartKubernetesChooses() throws PodRejectedException {
        ResourceRequirements none = new ResourceRequirements();

        assertThat(chosen(TestPod.of("", "", ""), none, "default: {cpu: 500m}")).isEqualTo("- - - -");
        assertThat(chosen(TestPod.of("@memory-limit: 128Mi", "", ""), none, null))
                .isEqualTo("- - 128Mi 128Mi");
    }

    @Test
    void severalLimitRangesAreAllMet() throws PodRejectedException {
        List<LimitRange> ranges =
                List.of(range("min: {cpu: 50m}, max: {cpu: 4}"), range("min: {cpu: 80m}, max: {cpu: 1}"));

        assertThat(text(SidecarResources.of(TestPod.of("", "", "").model(), OF_CHART, ranges)))
                .isEqualTo("80m 1 96Mi 160Mi");
    }

    @Test
    void quantitiesMeanTheSameAsToFabric8AndSurviveFormatting() {
        Random random = new Random(32);
        List<String> units = List.of("", "n", "u", "m", "k", "M", "G", "Ki", "Mi", "Gi", "e3", "E2", "e-2");
        for (int i = 0; i < 2000; i++) {
            String text = random.nextInt(1000)
                    + (random.nextBoolean() ? "." + random.nextInt(1000) : "")
                    + units.get(random.nextInt(units.size()));
            BigDecimal exact = new Quantity(text).getNumericalAmount();
            for (ComputeResource resource : ComputeResource.values()) {
                long amount = exact.movePointRight(resource == ComputeResource.CPU ? 3 : 0)
                        .setScale(0, RoundingMode.CEILING)
                        .longValueExact();

                assertThat(resource.parse(text)).as(text).contains(amount);
                assertThat(resource.parse(resource.format(amount))).as(text).contains(amount);
            }
        }
    }

    @Test
    void noTextBreaksTheParser() {
        Random random = new Random(32);
        String letters = "0199.+-eEKMiP m";
        for (int i = 0; i < 20_000; i++) {
            String text = random.ints(random.nextInt(7), 0, letters.length())
                    .mapToObj(at -> letters.substring(at, at + 1))
                    .collect(Collectors.joining());

            assertThat(ComputeResource.CPU.parse(text).orElse(0L)).as(text).isBetween(0L, ComputeResource.UNLIMITED);
        }
    }

    static LimitRange range(String item) {
        return Serialization.unmarshal("""
                apiVersion: v1
                kind: LimitRange
                metadata: {name: rules}
                spec: {limits: [{type: Container, %s}]}
                """.formatted(item), LimitRange.class);
    }

    private static String chosen(TestPod pod, ResourceRequirements configured, @Nullable String range)
            throws PodRejectedException {
        return text(SidecarResources.of(pod.model(), configured, range == null ? List.of() : List.of(range(range))));
    }

    private static String text(ResourceRequirements resources) {
        return Stream.of("cpu", "memory")
                .flatMap(key -> Stream.of(resources.getRequests(), resources.getLimits())
                        .map(list -> Optional.ofNullable(list)
                                .map(all -> all.get(key))
                                .map(Objects::toString)
                                .orElse("-")))
                .collect(Collectors.joining(" "));
    }
}
