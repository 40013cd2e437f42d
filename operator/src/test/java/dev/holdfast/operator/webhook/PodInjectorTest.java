package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.Start;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.Released;
import dev.holdfast.operator.webhook.InjectionDecision.Deny;
import dev.holdfast.operator.webhook.InjectionDecision.Inject;
import dev.holdfast.operator.webhook.InjectionDecision.Skip;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.EnvVar;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.PodSpecBuilder;
import io.fabric8.kubernetes.api.model.Quantity;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import io.fabric8.kubernetes.api.model.ResourceRequirementsBuilder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Cases that need other settings than the scenarios. */
class PodInjectorTest {

    private static final ResourceRequirements RESOURCES = new ResourceRequirementsBuilder()
            .withLimits(Map.of("cpu", new Quantity("1")))
            .build();
    private static final YamlLockLookup LOCKS = new Scenario(Scenario.FOLDERS.resolve("bare-pod")).locks();
    private final Pod pod = new PodBuilder()
            .withNewMetadata()
            .addToLabels("holdfast.dev/inject", "true")
            .addToAnnotations("holdfast.dev/locks", "payments")
            .endMetadata()
            .withNewSpec()
            .addNewContainer()
            .withName("till")
            .endContainer()
            .endSpec()
            .build();

    @Test
    void podsOfNamespacesThatAreNotWatchedAreSkipped() {
        // Given
        PodInjector injector = new PodInjector(settings(Set.of("shop", "store")), LOCKS);

        // Then
        assertThat(injector.decide(pod, "shop")).isInstanceOf(Inject.class);
        assertThat(injector.decide(pod, "elsewhere")).isEqualTo(new Skip(Skip.Reason.NAMESPACE_NOT_WATCHED));
    }

    /** Otherwise the operator would take the pod for one of mode Shards when its lock is applied again. */
    @Test
    void aCopiedNumberOfShardsIsDropped() {
        Pod copy = TestPod.of("holdfast.dev/shard-counts: payments=16", null, null)
                .injected()
                .model();

        assertThat(copy.getMetadata().getAnnotations()).containsEntry("holdfast.dev/shard-counts", "");
    }

    @Test
    void aPodOfFormat1GetsNoSecondSidecar() {
        assertThat(decideAboutPodsOf(Released.version("6b8e1d52")))
                .containsOnly(new Skip(Skip.Reason.ALREADY_INJECTED));
    }

    @Test
    void aCopiedPodOfFormat2KeepsItsVolumeOrGetsItAgain() {
        Released version = Released.version("538a5c76");
        assertThat(decideAboutPodsOf(version)).containsOnly(new Skip(Skip.Reason.ALREADY_INJECTED));

        Pod copy = version.list(Pod.class).getFirst();
        assertThat(SidecarContainer.findIn(copy.getSpec()).flatMap(SidecarVolumes::legacyLeaseStateVolume))
                .hasValueSatisfying(
                        volume -> assertThat(copy.getSpec().getVolumes()).contains(volume));
    }

    @Test
    void aPodOfFormat3GetsNoSecondSidecar() {
        assertThat(decideAboutPodsOf(Released.version("fe749976")))
                .containsOnly(new Skip(Skip.Reason.ALREADY_INJECTED));
    }

    @Test
    void aPodOfFormat4GetsNoSecondSidecar() {
        assertThat(decideAboutPodsOf(Released.version("eaf571bc")))
                .containsOnly(new Skip(Skip.Reason.ALREADY_INJECTED));
    }

    @Test
    void theRefusalOfACopiedPodOfFormat0SaysWhatToRemove() {
        assertThat(decideAboutPodsOf(Released.version("8c2a253")))
                .isNotEmpty()
                .allSatisfy(decision -> assertThat(decision)
                        .isInstanceOf(InjectionDecision.Deny.class)
                        .asString()
                        .contains("older version; remove the init container"));
    }

    /** Leaves out the pods with WhenHeld but without on-lost: Stop, whose copies are refused like any such pod. */
    private static List<InjectionDecision> decideAboutPodsOf(Released version) {
        List<HasMetadata> resources = new ArrayList<>(version.list(DistributedLock.class));
        resources.addAll(version.list(RedisNodeSet.class));
        PodInjector injector = new PodInjector(settings(Set.of()), new YamlLockLookup(resources));

        return version.list(Pod.class).stream()
                .filter(pod ->
                        !"WhenHeld".equals(pod.getMetadata().getAnnotations().get("holdfast.dev/start"))
                                || pod.getMetadata().getAnnotations().containsKey("holdfast.dev/on-lost"))
                .map(injected -> injector.decide(injected, "shop"))
                .toList();
    }

    /** The API server calls webhooks before it validates the pod, and its message says what is wrong. */
    @Test
    void missingNamesAreLeftToTheApiServer() {
        Pod unnamed = new PodBuilder(pod)
                .editSpec()
                .addNewVolume()
                .withNewEmptyDir()
                .endEmptyDir()
                .endVolume()
                .editFirstContainer()
                .withName(null)
                .addNewVolumeMount()
                .withMountPath("/data")
                .endVolumeMount()
                .endContainer()
                .endSpec()
                .build();

        assertThat(new PodInjector(settings(Set.of()), LOCKS).decide(unnamed, "shop"))
                .isInstanceOf(Inject.class);
    }

    /** The Secret that its volume needs would never exist. */
    @Test
    void withoutTheClustersRedisALockMustNameANodeSet() {
        YamlLockLookup locks = YamlLockLookup.parse("kind: DistributedLock\nmetadata: {name: payments}\nspec: {}");
        InjectionSettings without = new InjectionSettings(
                "sidecar", "Always", "", RESOURCES, Set.of(), false, true, false, true, List.of());

        assertThat(new PodInjector(settings(Set.of()), locks).decide(pod, "shop"))
                .isInstanceOf(Inject.class);
        assertThat(new PodInjector(without, locks).decide(pod, "shop"))
                .isInstanceOfSatisfying(
                        Deny.class,
                        denial -> assertThat(denial.message())
                                .contains("lock \"payments\" names no nodeSet", "clusterNodeSet.enabled"));
    }

    @Test
    void imagePullPolicyLogLevelAndResourcesComeFromTheSettings() {
        // When
        var container = SidecarContainer.of(
                new InjectionSettings(
                        "example.com/sidecar:7",
                        "Always",
                        "DEBUG",
                        RESOURCES,
                        Set.of(),
                        true,
                        true,
                        false,
                        true,
                        List.of()),
                Start.Always,
                pod.getSpec());

        // Then
        assertThat(container.getImage()).isEqualTo("example.com/sidecar:7");
        assertThat(container.getImagePullPolicy()).isEqualTo("Always");
        assertThat(container.getResources()).isEqualTo(RESOURCES);
        assertThat(container.getEnv()).contains(new EnvVar("HOLDFAST_LOG_LEVEL", "DEBUG", null));
    }

    /** {@code kubectl drain} refuses pods with an emptyDir. */
    @Test
    void aSidecarResumesFromSharedMemoryUnlessThatIsDisabled() {
        InjectionSettings without = new InjectionSettings(
                "sidecar", "Always", "", RESOURCES, Set.of(), true, false, false, true, List.of());

        assertThat(new PodInjector(settings(Set.of()), LOCKS).decide(pod, "shop"))
                .asString()
                .contains("name=HOLDFAST_SHARED_MEMORY, value=/dev/shm")
                .doesNotContain("EmptyDirVolumeSource", "HOLDFAST_STATE");
        assertThat(new PodInjector(without, LOCKS).decide(pod, "shop"))
                .isInstanceOf(Inject.class)
                .asString()
                .doesNotContain("HOLDFAST_SHARED_MEMORY");
    }

    @ParameterizedTest
    @CsvSource({"false, 10m", "true, 85m"})
    void cpuRequestFollowsThePodOnlyIfItIsAutomatic(boolean autoCpu, String request) {
        var settings = new InjectionSettings(
                "sidecar", "Always", "", SidecarResourcesTest.OF_CHART, Set.of(), true, true, autoCpu, true, List.of());
        Pod busy = TestPod.of("", "resources: {requests: {cpu: 850m}}", "").model();

        assertThat(new PodInjector(settings, LOCKS).decide(busy, "shop"))
                .asString()
                .contains("cpu=" + request);
    }

    /** Java would not start in another folder. */
    @ParameterizedTest
    @CsvSource({"9, elections", "10, many-elections"})
    void eachProfileExistsInTheImage(int elections, String profile) {
        var sidecar = SidecarContainer.withJvmOptionsForElections(new Container(), elections);

        assertThat(sidecar.getWorkingDir()).isEqualTo("/app/profiles/" + profile);
        assertThat(Path.of("../sidecar/src/image/profiles", profile, "profile.args"))
                .isRegularFile();
    }

    /** The kubelet would refuse to start it as the pod's user, which is root. */
    @Test
    void theSidecarSetsItsUserOnlyInAPodOfRoot() {
        assertThat(userOfSidecarIn(null)).isNull();
        assertThat(userOfSidecarIn(1000L)).isNull();
        assertThat(userOfSidecarIn(0L)).isEqualTo(65_532);
    }

    private @Nullable Long userOfSidecarIn(@Nullable Long user) {
        PodSpec spec = new PodSpecBuilder(pod.getSpec())
                .withNewSecurityContext()
                .withRunAsUser(user)
                .endSecurityContext()
                .build();
        return SidecarContainer.of(settings(Set.of()), Start.Always, spec)
                .getSecurityContext()
                .getRunAsUser();
    }

    private static InjectionSettings settings(Set<String> namespaces) {
        return new InjectionSettings(
                "sidecar", "IfNotPresent", "", RESOURCES, namespaces, true, true, false, true, List.of());
    }
}
