package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Start;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.ReadinessGate;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.UnknownValues;
import dev.holdfast.operator.nodeset.DedicatedNodeSetCreator;
import dev.holdfast.operator.webhook.AdmissionHandler.ClusterLookup;
import dev.holdfast.operator.webhook.InjectionDecision.Inject;
import dev.holdfast.operator.webhook.InjectionDecision.PatchOperation;
import dev.holdfast.operator.webhook.InjectionDecision.Skip;
import dev.holdfast.operator.webhook.SidecarVolumes.CredentialFiles;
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
import java.util.stream.Stream;

/**
 * Decides whether a new pod gets the sidecar, and builds the patch. The decision depends only on the pod, the settings
 * and the cluster objects that it looks up, such as the pod's locks.
 */
final class PodInjector {
    private static final String MIRROR_ANNOTATION = "kubernetes.io/config.mirror";

    /**
     * How many times to look again for a node set that is about to be created. At intervals of {@link
     * #NODE_SET_LOOKUP_RETRY_DELAY}, this takes half of the decision timeout.
     */
    private static final int NODE_SET_LOOKUP_RETRIES = 8;

    private static final Duration NODE_SET_LOOKUP_RETRY_DELAY = Duration.ofMillis(250);

    private final InjectionSettings settings;
    private final ClusterLookup lookup;

    PodInjector(InjectionSettings settings, ClusterLookup lookup) {
        this.settings = settings;
        this.lookup = lookup;
    }

    InjectionDecision decide(Pod pod, String namespace) {
        Map<String, String> labels = emptyIfNull(pod.getMetadata().getLabels());
        Map<String, String> annotations = emptyIfNull(pod.getMetadata().getAnnotations());
        if (!"true".equals(labels.get(PodContract.INJECT_LABEL))) {
            return new Skip(Skip.Reason.NOT_OPTED_IN);
        }
        if (!settings.coversNamespace(namespace)) {
            return new Skip(Skip.Reason.NAMESPACE_NOT_WATCHED);
        }
        // A mirror pod only represents a static pod that the kubelet already runs.
        if (annotations.containsKey(MIRROR_ANNOTATION)) {
            return new Skip(Skip.Reason.MIRROR_POD);
        }
        try {
            return decide(pod, namespace, PodRejections.parseLockNames(annotations.get(PodContract.LOCKS_ANNOTATION)));
        } catch (PodRejectedException podRejectedException) {
            return podRejectedException.toDenial();
        }
    }

    private InjectionDecision decide(Pod pod, String namespace, List<String> names) throws PodRejectedException {
        PodRejections.checkPodSpec(pod.getSpec(), Set.copyOf(names));
        List<RequestedLock> locks = new ArrayList<>();
        Set<CredentialFiles> credentials = new LinkedHashSet<>();
        Map<String, DistributedLock> foundLocks = lookup.findAll(DistributedLock.class, namespace, names, "");
        Map<String, Secret> secrets = findLockSecrets(namespace, names);
        Map<String, RedisNodeSet> nodeSets = findNodeSets(namespace, foundLocks);
        for (String name : names) {
            Optional<DistributedLock> found = Optional.ofNullable(foundLocks.get(name));
            if (found.isEmpty()) {
                throw PodRejections.unknownLock(pod, namespace, name);
            }
            Optional<String> unknown = UnknownValues.describeUnknownValue(found.get());
            if (unknown.isPresent()) {
                throw PodRejections.unsupportedSpecValue(pod, "DistributedLock", name, unknown.get());
            }
            RequestedLock lock = RequestedLock.of(name, found.get());
            Optional<Secret> configuration = Optional.ofNullable(secrets.get(PodContract.lockObject(name)));
            if (lock.nodeSet().equals(PodContract.CLUSTER_NODE_SET)) {
                if (!settings.hasClusterNodeSet()) {
                    throw PodRejections.clusterNodeSetDisabled(pod, namespace, lock);
                }
                credentials.addAll(CredentialFiles.FOR_CLUSTER_NODE_SET);
            } else {
                boolean isBound = DedicatedNodeSetCreator.isRequestedBy(found.get());
                boolean isBeingCreated = isBound && found.get().getStatus() == null;
                Optional<RedisNodeSet> nodeSet = Optional.ofNullable(nodeSets.computeIfAbsent(
                        lock.nodeSet(),
                        set -> isBeingCreated ? awaitNodeSet(namespace, set).orElse(null) : null));
                if (nodeSet.isEmpty()) {
                    throw isBound
                            ? PodRejections.dedicatedNodeSetMissing(pod, namespace, lock)
                            : PodRejections.nodeSetMissing(pod, namespace, lock, settings.hasClusterNodeSet());
                }
                unknown = UnknownValues.describeUnknownValue(nodeSet.get());
                if (unknown.isPresent()) {
                    throw PodRejections.unsupportedSpecValue(pod, "RedisNodeSet", lock.nodeSet(), unknown.get());
                }
                if (!NodeSetNames.sharingClusterNames(nodeSet.get()).isEmpty()) {
                    PodRejections.checkSharedLockSecretNotRestored(found.get(), nodeSet.get(), configuration);
                }
                CredentialFiles.of(nodeSet.get()).ifPresent(credentials::add);
            }
            PodRejections.checkLockSecretNotRestored(pod, namespace, name, configuration);
            locks.add(lock);
        }
        String asked = emptyIfNull(pod.getMetadata().getAnnotations())
                .getOrDefault(PodContract.START_ANNOTATION, Start.Always.name());
        return inject(pod, namespace, PodRejections.parseStartMode(asked, locks), locks, credentials);
    }

    private InjectionDecision inject(
            Pod pod, String namespace, Start start, List<RequestedLock> locks, Set<CredentialFiles> credentials)
            throws PodRejectedException {
        Map<Integer, String> declared = DeclaredPorts.of(pod.getSpec(), locks);
        SidecarPorts ports = SidecarPorts.of(pod, declared);
        StopOnLoss.check(pod, start, ports, locks);
        Container sidecar = buildSidecar(pod, start, ports, locks);
        Optional<Container> wait = Optional.empty();
        List<PatchOperation> patch = new ArrayList<>();
        List<String> warnings = new ArrayList<>(ports.portConflictWarnings(declared));
        // The pod may already have a sidecar. That sidecar keeps its resources, because an autoscaler's webhook may
        // have chosen them. Only a CPU request that this webhook computed is adjusted.
        Optional<Container> present = SidecarContainer.findIn(pod.getSpec());
        boolean isNew = present.isEmpty();
        boolean isAuto = settings.autoCpu();
        if (isNew) {
            List<LimitRange> ranges = lookup.limitRanges(namespace);
            ResourceRequirements configured = isAuto
                    ? AutoCpuRequest.withAutoRequest(
                            pod.getSpec(), millicoresForLocks(locks), settings.sidecarResources())
                    : settings.sidecarResources();
            ResourceRequirements resources = SidecarResources.of(pod, configured, ranges);
            sidecar.setResources(resources);
            if (isAuto) {
                sidecar = AutoCpuRequest.withEnvVarMarkingCpuRequestAsAutomatic(pod, sidecar);
            }
            if (start == Start.WhenHeld && settings.addsWaitContainer()) {
                sidecar = WaitContainer.withMayStartAnnotationAsEnvVar(sidecar);
                wait = Optional.of(WaitContainer.of(
                        sidecar, ports, SidecarResources.forWaitContainer(pod.getSpec(), resources, ranges)));
            }
            patch.addAll(SidecarResources.podLevelRequestPatch(pod.getSpec(), sidecar, wait));
            warnings.addAll(SidecarResources.warnings(pod, configured, resources, ranges));
        } else if (isAuto) {
            patch.addAll(AutoCpuRequest.raiseExistingRequest(pod, present.get(), millicoresForLocks(locks)));
        }
        boolean waits =
                wait.isPresent() || WaitContainer.existingIndexIn(pod.getSpec()).isPresent();
        if (start == Start.WhenHeld && settings.addsWaitContainer() && !waits) {
            throw PodRejections.copyWithoutWaitContainer(locks.getFirst().name());
        }
        List<Volume> volumes = new ArrayList<>(SidecarVolumes.of(locks, credentials, start));
        if (waits) {
            volumes.add(WaitContainer.startGateVolume());
        }
        present.flatMap(SidecarVolumes::legacyLeaseStateVolume).ifPresent(volumes::add);
        Optional<StopOnLoss> stop = StopOnLoss.of(pod, ports);
        if (stop.isPresent()) {
            sidecar = stop.get().withEnvVarForTimeToStopContainers(sidecar);
            patch.addAll(stop.get().buildPatch());
        }
        patch.addAll(new EnvVarInjector(ports, new ProxyBypass(lookup, namespace)).buildPatch(pod.getSpec()));
        patch.addAll(PatchBuilder.build(pod, sidecar, volumes, locks, settings.pullSecrets()));
        wait.ifPresent(container -> patch.add(WaitContainer.insertOperation(pod.getSpec(), container)));
        if (waits) {
            patch.addAll(WaitContainer.startGatePatch(pod));
        }
        IstioCompatibility.nativeSidecarPatch(pod, sidecar).filter(_ -> isNew).ifPresent(patch::add);
        IstioCompatibility.nonNativeProxyWarning(pod, sidecar).ifPresent(warnings::add);
        SidecarResources.shardCpuLimitWarning(
                        sidecar,
                        locks.stream().mapToInt(RequestedLock::shardCount).sum())
                .ifPresent(warnings::add);
        return patch.isEmpty() ? new Skip(Skip.Reason.ALREADY_INJECTED) : new Inject(patch, warnings);
    }

    private Container buildSidecar(Pod pod, Start start, SidecarPorts ports, List<RequestedLock> locks) {
        Container sidecar = ports.applyTo(SidecarContainer.of(settings, start, pod.getSpec()));
        if (locks.stream().anyMatch(RequestedLock::isSharded)) {
            sidecar = SidecarContainer.withKubernetesNodeName(sidecar);
        }
        if (locks.stream().noneMatch(RequestedLock::isMutex)) {
            sidecar = SidecarContainer.withJvmOptionsForElections(sidecar, countLocksAndShards(locks));
        }
        return lookup.isOpenShift() ? SidecarContainer.forOpenShift(sidecar) : sidecar;
    }

    private static int countLocksAndShards(List<RequestedLock> locks) {
        return locks.stream().mapToInt(lock -> Math.max(1, lock.shardCount())).sum();
    }

    private static int millicoresForLocks(List<RequestedLock> locks) {
        return AutoCpuRequest.millicoresForLocks(
                countLocksAndShards(locks),
                locks.stream()
                        .filter(lock -> !lock.isMutex() && !lock.isSharded())
                        .count());
    }

    private Map<String, Secret> findLockSecrets(String namespace, List<String> locks) {
        return lookup.findAll(
                Secret.class,
                namespace,
                locks.stream().map(PodContract::lockObject).toList(),
                Labels.MANAGED_BY_SELECTOR + ',' + Labels.INSTANCE + " in (" + String.join(",", locks) + ')');
    }

    /** Returns a mutable map of the node sets that these locks name, except for the cluster's Redis. */
    private Map<String, RedisNodeSet> findNodeSets(String namespace, Map<String, DistributedLock> locks) {
        Set<String> names = locks.values().stream()
                .flatMap(lock -> Stream.ofNullable(lock.getSpec().nodeSet()))
                .filter(name -> !name.equals(PodContract.CLUSTER_NODE_SET))
                .collect(Collectors.toSet());
        return new HashMap<>(lookup.findAll(RedisNodeSet.class, namespace, names, ""));
    }

    /**
     * Briefly waits for a node set that the operator is about to create. Users apply a lock together with its pods, and
     * no controller would recreate a rejected bare pod.
     */
    private Optional<RedisNodeSet> awaitNodeSet(String namespace, String name) {
        Optional<RedisNodeSet> set = Optional.empty();
        for (int attempt = 0; set.isEmpty() && attempt < NODE_SET_LOOKUP_RETRIES; attempt++) {
            try {
                Thread.sleep(NODE_SET_LOOKUP_RETRY_DELAY);
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                break;
            }
            set = lookup.find(RedisNodeSet.class, namespace, name);
        }
        return set;
    }

    private static Map<String, String> emptyIfNull(Map<String, String> texts) {
        return Objects.requireNonNullElse(texts, Map.of());
    }

    /**
     * Builds a JSON patch that adds what the pod is missing. Fabric8's {@code JsonDiff} is unsuitable: it would rewrite
     * the first init container into the sidecar and add the original again, and it takes seconds for a few thousand
     * containers.
     */
    private static final class PatchBuilder {
        private final PodSpec pod;
        private final List<PatchOperation> patch = new ArrayList<>();

        private PatchBuilder(PodSpec pod) {
            this.pod = pod;
        }

        /**
         * Returns the patch for a pod.
         *
         * @param pod always has an annotations map, because an annotation names its locks
         */
        static List<PatchOperation> build(
                Pod pod, Container sidecar, List<Volume> volumes, List<RequestedLock> locks, List<String> pullSecrets) {
            PodSpec spec = pod.getSpec();
            PatchBuilder additions = new PatchBuilder(spec);
            additions.addLockAnnotations(pod.getMetadata().getAnnotations(), locks);
            additions.addSidecar(sidecar);
            additions.addVolumes(volumes);
            additions.addReadinessGates(locks);
            additions.addPullSecrets(pullSecrets);
            return List.copyOf(additions.patch);
        }

        /**
         * Records each lock's node set and shard count in the pod's annotations. Overwrites values that were copied
         * from another pod.
         */
        private void addLockAnnotations(Map<String, String> annotations, List<RequestedLock> locks) {
            String sets = locks.stream()
                    .map(lock -> lock.name() + '=' + lock.nodeSet())
                    .collect(Collectors.joining(","));
            if (!sets.equals(annotations.get(PodContract.NODE_SETS_ANNOTATION))) {
                patch.add(PatchOperation.ofAnnotation(PodContract.NODE_SETS_ANNOTATION, sets));
            }
            String counts = locks.stream()
                    .filter(RequestedLock::isSharded)
                    .map(lock -> lock.name() + '=' + lock.shardCount())
                    .collect(Collectors.joining(","));
            if (!counts.equals(annotations.getOrDefault(PodContract.SHARD_COUNTS_ANNOTATION, ""))) {
                patch.add(PatchOperation.ofAnnotation(PodContract.SHARD_COUNTS_ANNOTATION, counts));
            }
        }

        private void addSidecar(Container sidecar) {
            List<Container> present = pod.getInitContainers();
            if (present.isEmpty()) {
                patch.add(new PatchOperation("/spec/initContainers", List.of(sidecar)));
            } else if (present.stream().noneMatch(container -> PodContract.SIDECAR.equals(container.getName()))) {
                patch.add(new PatchOperation("/spec/initContainers/0", sidecar));
            }
        }

        private void addVolumes(List<Volume> volumes) {
            List<Volume> present = pod.getVolumes();
            Set<String> names = present.stream().map(Volume::getName).collect(Collectors.toSet());
            List<Volume> missing = volumes.stream()
                    .filter(volume -> !names.contains(volume.getName()))
                    .toList();
            append("/spec/volumes", present, missing);
        }

        private void addReadinessGates(List<RequestedLock> locks) {
            List<PodReadinessGate> present = pod.getReadinessGates();
            List<PodReadinessGate> missing = locks.stream()
                    .filter(lock -> lock.spec().exposure().readinessGate() == ReadinessGate.Holder)
                    .map(lock -> new PodReadinessGate(PodContract.conditionType(lock.name())))
                    .filter(gate -> !present.contains(gate))
                    .toList();
            append("/spec/readinessGates", present, missing);
        }

        /**
         * Appends the sidecar's image pull Secrets that the pod does not list yet. A pod inherits its ServiceAccount's
         * pull Secrets only if it has none of its own, but the API server has already copied them before it calls the
         * webhook, so they are not lost.
         */
        private void addPullSecrets(List<String> names) {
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
                patch.add(new PatchOperation(path, missing));
            } else {
                missing.forEach(value -> patch.add(new PatchOperation(path + "/-", value)));
            }
        }
    }
}
