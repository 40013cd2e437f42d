package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Start;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.ReadinessGate;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.UnknownValues;
import dev.holdfast.operator.nodeset.DedicatedNodeSetCreator;
import dev.holdfast.operator.webhook.AdmissionHandler.Lookup;
import dev.holdfast.operator.webhook.Injection.Addition;
import dev.holdfast.operator.webhook.Injection.Inject;
import dev.holdfast.operator.webhook.Injection.Skip;
import dev.holdfast.operator.webhook.SidecarVolumes.WantedCredentials;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.LimitRange;
import io.fabric8.kubernetes.api.model.LocalObjectReference;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodReadinessGate;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.Volume;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Decides whether a new pod gets the sidecar, and builds the patch. The decision depends only on the pod, the settings
 * and the results of the lookup.
 */
final class PodInjector {
    private static final String MIRROR_ANNOTATION = "kubernetes.io/config.mirror";

    /**
     * How often to look again for a node set that is about to be created. At intervals of {@link #BETWEEN_LOOKS}, this
     * takes half of the decision timeout.
     */
    private static final int MORE_LOOKS = 8;

    private static final Duration BETWEEN_LOOKS = Duration.ofMillis(250);

    private final InjectionSettings settings;
    private final Lookup lookup;

    PodInjector(InjectionSettings settings, Lookup lookup) {
        this.settings = settings;
        this.lookup = lookup;
    }

    Injection decide(Pod pod, String namespace) {
        Map<String, String> labels = orEmpty(pod.getMetadata().getLabels());
        Map<String, String> annotations = orEmpty(pod.getMetadata().getAnnotations());
        if (!"true".equals(labels.get(PodContract.INJECT_LABEL))) {
            return new Skip(Skip.Reason.NOT_OPTED_IN);
        }
        if (!settings.serves(namespace)) {
            return new Skip(Skip.Reason.NAMESPACE_NOT_WATCHED);
        }
        // A mirror pod only represents a static pod that the kubelet already runs.
        if (annotations.containsKey(MIRROR_ANNOTATION)) {
            return new Skip(Skip.Reason.MIRROR_POD);
        }
        try {
            return decide(pod, namespace, Refusals.checkedLocks(annotations.get(PodContract.LOCKS_ANNOTATION)));
        } catch (Refusal refusal) {
            return refusal.denial();
        }
    }

    private Injection decide(Pod pod, String namespace, List<String> names) throws Refusal {
        Refusals.check(pod.getSpec(), Set.copyOf(names));
        List<WantedLock> wanted = new ArrayList<>();
        Set<WantedCredentials> credentials = new LinkedHashSet<>();
        Map<String, Optional<RedisNodeSet>> nodeSets = new HashMap<>();
        for (String name : names) {
            Optional<DistributedLock> found = lookup.find(DistributedLock.class, namespace, name);
            if (found.isEmpty()) {
                throw Refusals.unknownLock(pod, namespace, name);
            }
            Optional<String> unknown = UnknownValues.describeUnknownValue(found.get());
            if (unknown.isPresent()) {
                throw Refusals.withUnknownValue(pod, "DistributedLock", name, unknown.get());
            }
            WantedLock lock = WantedLock.of(name, found.get());
            Optional<Secret> configuration = lookup.find(Secret.class, namespace, PodContract.lockObject(name));
            if (lock.nodeSet().equals(PodContract.CLUSTER_NODE_SET)) {
                if (!settings.hasClusterRedis()) {
                    throw Refusals.withoutClusterRedis(pod, namespace, lock);
                }
                credentials.addAll(WantedCredentials.OF_CLUSTER);
            } else {
                boolean isBound = DedicatedNodeSetCreator.isRequestedBy(found.get());
                boolean isComing = isBound && found.get().getStatus() == null;
                Optional<RedisNodeSet> nodeSet =
                        nodeSets.computeIfAbsent(lock.nodeSet(), set -> nodeSet(namespace, set, isComing));
                if (nodeSet.isEmpty()) {
                    throw isBound
                            ? Refusals.withoutOwnNodes(pod, namespace, lock)
                            : Refusals.withoutNodeSet(pod, namespace, lock, settings.hasClusterRedis());
                }
                unknown = UnknownValues.describeUnknownValue(nodeSet.get());
                if (unknown.isPresent()) {
                    throw Refusals.withUnknownValue(pod, "RedisNodeSet", lock.nodeSet(), unknown.get());
                }
                if (!NodeSetNames.sharingClusters(nodeSet.get()).isEmpty()) {
                    Refusals.checkNotRestored(found.get(), nodeSet.get(), configuration);
                }
                WantedCredentials.of(nodeSet.get()).ifPresent(credentials::add);
            }
            Refusals.checkRewritten(pod, namespace, name, configuration);
            wanted.add(lock);
        }
        String asked = orEmpty(pod.getMetadata().getAnnotations())
                .getOrDefault(PodContract.START_ANNOTATION, Start.Always.name());
        return inject(pod, namespace, Refusals.checkedStart(asked, wanted), wanted, credentials);
    }

    private Injection inject(
            Pod pod, String namespace, Start start, List<WantedLock> wanted, Set<WantedCredentials> credentials)
            throws Refusal {
        Map<Integer, String> declared = DeclaredPorts.of(pod.getSpec(), wanted);
        SidecarPorts ports = SidecarPorts.of(pod, declared);
        StopOnLoss.check(pod, start, ports, wanted);
        Container sidecar = sidecar(pod, start, ports, wanted);
        Optional<Container> wait = Optional.empty();
        List<Addition> patch = new ArrayList<>();
        List<String> warnings = new ArrayList<>(ports.warnings(declared));
        // An existing sidecar keeps its resources, because an autoscaler's webhook may have chosen them. Only an
        // automatic CPU request is adjusted. It gets no wait container either, because its image may be too old for
        // one.
        Optional<Container> present = SidecarContainer.in(pod.getSpec());
        boolean isNew = present.isEmpty();
        boolean isAuto = isAutoCpu();
        if (isNew) {
            List<LimitRange> ranges = lookup.limitRanges(namespace);
            ResourceRequirements configured = isAuto
                    ? AutoCpuRequest.raise(pod.getSpec(), cpuOf(wanted), settings.resources())
                    : settings.resources();
            ResourceRequirements resources = SidecarResources.of(pod, configured, ranges);
            sidecar.setResources(resources);
            if (isAuto) {
                sidecar = AutoCpuRequest.noted(pod, sidecar);
            }
            if (start == Start.WhenHeld && settings.addsWaitContainer()) {
                sidecar = WaitContainer.tell(sidecar);
                wait = Optional.of(
                        WaitContainer.of(sidecar, ports, SidecarResources.forWait(pod.getSpec(), resources, ranges)));
            }
            patch.addAll(SidecarResources.growthOfPod(pod.getSpec(), sidecar, wait));
            warnings.addAll(SidecarResources.warnings(pod, configured, resources, ranges));
        } else if (isAuto) {
            patch.addAll(AutoCpuRequest.followPod(pod, present.get(), cpuOf(wanted)));
        }
        boolean waits = wait.isPresent() || WaitContainer.in(pod.getSpec()).isPresent();
        List<Volume> volumes = new ArrayList<>(SidecarVolumes.of(wanted, credentials, start));
        if (waits) {
            volumes.add(WaitContainer.volume());
        }
        present.flatMap(SidecarVolumes::stateOf).ifPresent(volumes::add);
        Optional<StopOnLoss> stop = StopOnLoss.of(pod, ports);
        if (stop.isPresent()) {
            sidecar = stop.get().tell(sidecar);
            patch.addAll(stop.get().additions());
        }
        patch.addAll(new Environments(ports, new ProxyBypass(lookup, namespace)).additions(pod.getSpec()));
        patch.addAll(Patch.to(pod, sidecar, volumes, wanted, settings.pullSecrets()));
        wait.ifPresent(container -> patch.add(WaitContainer.insertion(pod.getSpec(), container)));
        if (waits) {
            patch.addAll(WaitContainer.additions(pod));
        }
        Istio.nativeProxy(pod, sidecar).filter(_ -> isNew).ifPresent(patch::add);
        Istio.warning(pod, sidecar).ifPresent(warnings::add);
        SidecarResources.warningFor(
                        sidecar, wanted.stream().mapToInt(WantedLock::shards).sum())
                .ifPresent(warnings::add);
        return patch.isEmpty() ? new Skip(Skip.Reason.ALREADY_INJECTED) : new Inject(patch, warnings);
    }

    private Container sidecar(Pod pod, Start start, SidecarPorts ports, List<WantedLock> wanted) {
        Container sidecar = ports.setIn(SidecarContainer.of(settings, start, pod.getSpec()));
        if (wanted.stream().anyMatch(WantedLock::isSharded)) {
            sidecar = SidecarContainer.withMachine(sidecar);
        }
        if (wanted.stream().noneMatch(WantedLock::isMutex)) {
            sidecar = SidecarContainer.forElections(sidecar, locksAndShards(wanted));
        }
        return lookup.isOpenShift() ? SidecarContainer.forOpenShift(sidecar) : sidecar;
    }

    private static int locksAndShards(List<WantedLock> wanted) {
        return wanted.stream().mapToInt(lock -> Math.max(1, lock.shards())).sum();
    }

    private static int cpuOf(List<WantedLock> wanted) {
        return AutoCpuRequest.ofLocks(
                locksAndShards(wanted),
                wanted.stream()
                        .filter(lock -> !lock.isMutex() && !lock.isSharded())
                        .count());
    }

    private boolean isAutoCpu() {
        return switch (settings.autoCpu()) {
            case NEVER -> false;
            case UNLESS_UPGRADED -> !lookup.isUpgraded();
            case ALWAYS -> true;
        };
    }

    /**
     * Reads a node set, and briefly waits for it if the operator is about to create it. Users apply a lock together
     * with its pods, and no controller would recreate a rejected bare pod.
     */
    private Optional<RedisNodeSet> nodeSet(String namespace, String name, boolean isComing) {
        Optional<RedisNodeSet> set = lookup.find(RedisNodeSet.class, namespace, name);
        for (int look = 0; isComing && set.isEmpty() && look < MORE_LOOKS; look++) {
            try {
                Thread.sleep(BETWEEN_LOOKS);
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                break;
            }
            set = lookup.find(RedisNodeSet.class, namespace, name);
        }
        return set;
    }

    private static Map<String, String> orEmpty(Map<String, String> texts) {
        return Objects.requireNonNullElse(texts, Map.of());
    }

    /**
     * Builds a JSON patch that adds what the pod is missing. Fabric8's {@code JsonDiff} is unsuitable: it would rewrite
     * the first init container into the sidecar and add the original again, and it takes seconds for a few thousand
     * containers.
     */
    private static final class Patch {
        private final PodSpec pod;
        private final List<Addition> patch = new ArrayList<>();

        private Patch(PodSpec pod) {
            this.pod = pod;
        }

        /**
         * Returns the patch for a pod.
         *
         * @param pod always has an annotations map, because an annotation names its locks
         */
        static List<Addition> to(
                Pod pod, Container sidecar, List<Volume> volumes, List<WantedLock> locks, List<String> pullSecrets) {
            PodSpec spec = pod.getSpec();
            Patch additions = new Patch(spec);
            additions.note(pod.getMetadata().getAnnotations(), locks);
            additions.sidecar(sidecar);
            additions.volumes(volumes);
            additions.readinessGates(locks);
            additions.pullSecrets(pullSecrets);
            return List.copyOf(additions.patch);
        }

        /**
         * Records each lock's node set and shard count in the pod's annotations. Overwrites values that were copied
         * from another pod.
         */
        private void note(Map<String, String> annotations, List<WantedLock> locks) {
            String sets = locks.stream()
                    .map(lock -> lock.name() + '=' + lock.nodeSet())
                    .collect(Collectors.joining(","));
            if (!sets.equals(annotations.get(PodContract.NODE_SETS_ANNOTATION))) {
                patch.add(Addition.ofAnnotation(PodContract.NODE_SETS_ANNOTATION, sets));
            }
            String counts = locks.stream()
                    .filter(WantedLock::isSharded)
                    .map(lock -> lock.name() + '=' + lock.shards())
                    .collect(Collectors.joining(","));
            if (!counts.equals(annotations.getOrDefault(PodContract.SHARD_COUNTS_ANNOTATION, ""))) {
                patch.add(Addition.ofAnnotation(PodContract.SHARD_COUNTS_ANNOTATION, counts));
            }
        }

        private void sidecar(Container sidecar) {
            List<Container> present = pod.getInitContainers();
            if (present.isEmpty()) {
                patch.add(new Addition("/spec/initContainers", List.of(sidecar)));
            } else if (present.stream().noneMatch(container -> PodContract.SIDECAR.equals(container.getName()))) {
                patch.add(new Addition("/spec/initContainers/0", sidecar));
            }
        }

        private void volumes(List<Volume> volumes) {
            List<Volume> present = pod.getVolumes();
            Set<String> names = present.stream().map(Volume::getName).collect(Collectors.toSet());
            List<Volume> missing = volumes.stream()
                    .filter(volume -> !names.contains(volume.getName()))
                    .toList();
            append("/spec/volumes", present, missing);
        }

        private void readinessGates(List<WantedLock> locks) {
            List<PodReadinessGate> present = pod.getReadinessGates();
            List<PodReadinessGate> missing = locks.stream()
                    .filter(lock -> lock.spec().exposure().readinessGate() == ReadinessGate.Holder)
                    .map(lock -> new PodReadinessGate(PodContract.conditionType(lock.name())))
                    .filter(gate -> !present.contains(gate))
                    .toList();
            append("/spec/readinessGates", present, missing);
        }

        /**
         * Appends the missing image pull Secrets. This does not hide those of the ServiceAccount, which the API server
         * has already copied into a pod that has none of its own.
         */
        private void pullSecrets(List<String> names) {
            List<LocalObjectReference> present = pod.getImagePullSecrets();
            List<LocalObjectReference> missing = names.stream()
                    .map(LocalObjectReference::new)
                    .filter(secret -> !present.contains(secret))
                    .toList();
            append("/spec/imagePullSecrets", present, missing);
        }

        /** Appends values to a list. An empty list is absent from the pod's JSON, so it is created instead. */
        private void append(String path, List<?> present, List<?> missing) {
            if (present.isEmpty() && !missing.isEmpty()) {
                patch.add(new Addition(path, missing));
            } else {
                missing.forEach(value -> patch.add(new Addition(path + "/-", value)));
            }
        }
    }
}
