package dev.holdfast.operator.nodeset.managed;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.crds.RedisNodeSetSpec.Scheduling;
import dev.holdfast.crds.RedisNodeSetSpec.Storage;
import dev.holdfast.crds.RedisNodeSetSpec.Tls;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.placement.SpreadRule;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.operator.nodeset.redis.RedisConfiguration;
import dev.holdfast.redlock.internal.admin.NodeUser;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.KeyToPathBuilder;
import io.fabric8.kubernetes.api.model.LabelSelector;
import io.fabric8.kubernetes.api.model.LocalObjectReference;
import io.fabric8.kubernetes.api.model.ObjectMeta;
import io.fabric8.kubernetes.api.model.ObjectMetaBuilder;
import io.fabric8.kubernetes.api.model.PersistentVolumeClaimSpec;
import io.fabric8.kubernetes.api.model.PodSecurityContext;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.Quantity;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.ServiceBuilder;
import io.fabric8.kubernetes.api.model.TolerationBuilder;
import io.fabric8.kubernetes.api.model.VolumeProjection;
import io.fabric8.kubernetes.api.model.VolumeProjectionBuilder;
import io.fabric8.kubernetes.api.model.VolumeResourceRequirementsBuilder;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.apps.StatefulSetBuilder;
import io.fabric8.kubernetes.api.model.apps.StatefulSetSpec;
import io.fabric8.kubernetes.api.model.networking.v1.IPBlock;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicy;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicyBuilder;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicyPeer;
import io.fabric8.kubernetes.api.model.policy.v1.PodDisruptionBudget;
import io.fabric8.kubernetes.api.model.policy.v1.PodDisruptionBudgetBuilder;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Builds the desired Kubernetes objects of a node set from the templates in {@code resources/manifests} and the set's
 * spec. Each Redis node has its own single-pod StatefulSet, so that it can be updated independently.
 */
public final class NodeSetResources {

    /**
     * The pod template annotation that holds a hash of the node's configuration files. Redis reads them only at
     * startup, so a change to them must change the template.
     */
    static final String CONFIG_HASH_ANNOTATION = "holdfast.dev/configuration";

    private static final Map<String, String> DEFAULT_RESOURCE_REQUESTS = Map.of("cpu", "50m", "memory", "64Mi");
    /**
     * The readiness probe period with TLS. It is longer than without TLS, because Redis logs every connection that
     * closes without a handshake.
     */
    private static final int TLS_PROBE_PERIOD_SECONDS = 10;

    // These templates are shared. Copy them before making changes.
    private static final StatefulSet STATEFUL_SET_TEMPLATE =
            Serialization.unmarshal(RedisConfiguration.readManifest("redis-node.yaml"), StatefulSet.class);
    private static final Service SERVICE_TEMPLATE =
            Serialization.unmarshal(RedisConfiguration.readManifest("redis-service.yaml"), Service.class);
    private static final PodDisruptionBudget DISRUPTION_BUDGET_TEMPLATE =
            Serialization.unmarshal(RedisConfiguration.readManifest("redis-budget.yaml"), PodDisruptionBudget.class);
    private static final NetworkPolicy NETWORK_POLICY_TEMPLATE =
            Serialization.unmarshal(RedisConfiguration.readManifest("redis-network.yaml"), NetworkPolicy.class);

    /**
     * The startup script of a node with storage. Comments are stripped, because any change to the pod template restarts
     * the nodes.
     */
    private static final String STORAGE_SCRIPT = RedisConfiguration.readManifest("redis-storage.sh")
            .lines()
            .filter(line -> !line.isBlank() && !line.strip().startsWith("#"))
            .collect(Collectors.joining("\n", "", "\n"));

    private final RedisNodeSetSpec spec;
    private final NodeSetNames names;
    private final StartupFiles files;

    /**
     * Describes the files that Redis nodes load at startup, apart from the ACL file.
     *
     * @param fingerprint changes whenever the nodes must restart to load the files
     */
    public record StartupFiles(String fingerprint, boolean hasFunctions, boolean hasCertificate) {}

    /**
     * Creates a builder for a node set whose nodes load {@code files} at startup.
     *
     * @param files the nodes' users, functions and certificates
     */
    public NodeSetResources(RedisNodeSet set, NodeFiles files) {
        this(
                set.getSpec(),
                NodeSetNames.of(set),
                new StartupFiles(
                        files.hashOfSettingsRequiringRestart(),
                        !files.functionsFileBase64().isEmpty(),
                        files.tls().isPresent()));
    }

    public NodeSetResources(RedisNodeSetSpec spec, NodeSetNames names, StartupFiles files) {
        this.spec = spec;
        this.names = names;
        this.files = files;
    }

    /** Builds one headless Service for each Redis node. */
    public List<Service> services() {
        return IntStream.range(0, spec.nodes()).mapToObj(this::service).toList();
    }

    /**
     * Builds an additional ClusterIP Service for each Redis node; see {@link PodContract#clusterIpService}. The
     * headless Service stays, because its name is the node's address in lock files and certificates, and Kubernetes
     * cannot give it a cluster IP without recreating it. It also leads to the pod without the Service proxy.
     */
    public List<Service> clusterIpServices() {
        List<Service> services = services();
        for (Service service : services) {
            service.getMetadata()
                    .setName(PodContract.clusterIpService(service.getMetadata().getName()));
            service.getSpec().setClusterIP(null);
        }
        return services;
    }

    public Service service(int nodeIndex) {
        Map<String, String> labels = Labels.ofNode(names.setName(), nodeIndex);
        Service service = new ServiceBuilder(SERVICE_TEMPLATE)
                .withMetadata(metadata(names.nodeName(nodeIndex), labels))
                .build();
        service.getSpec().setSelector(labels);
        return service;
    }

    /**
     * Builds one StatefulSet for each Redis node.
     *
     * @param platformAssignsUserIds whether the cluster assigns user and group IDs to pods and rejects fixed ones, as OpenShift
     *     does
     * @param existing the existing StatefulSets
     * @param spread returns the scheduling rule for a node name
     */
    public List<StatefulSet> statefulSets(
            boolean platformAssignsUserIds, Collection<StatefulSet> existing, Function<String, SpreadRule> spread) {
        return IntStream.range(0, spec.nodes())
                .mapToObj(nodeIndex -> statefulSet(
                        nodeIndex, platformAssignsUserIds, existing, spread.apply(names.nodeName(nodeIndex))))
                .toList();
    }

    /** Builds the set's PodDisruptionBudget, or returns an empty list if the spec disables it. */
    public List<PodDisruptionBudget> disruptionBudgets() {
        if (!spec.wantsDisruptionBudget()) {
            return List.of();
        }
        Map<String, String> labels = Labels.ofNodeSet(names.setName());
        PodDisruptionBudget budget = new PodDisruptionBudgetBuilder(DISRUPTION_BUDGET_TEMPLATE)
                .withMetadata(metadata(names.disruptionBudgetAndNetworkPolicyName(), labels))
                .build();
        budget.getSpec().setSelector(selector(labels));
        return List.of(budget);
    }

    /**
     * Builds the NetworkPolicy that lets sidecars and the operator reach the Redis nodes.
     *
     * @param operatorNamespace where the operator runs
     * @param allowsAllNamespaces whether injected pods of all namespaces may reach them
     * @param operatorCidrs the source addresses of an operator that uses the host network, which most network plugins
     *     cannot match by label
     */
    public NetworkPolicy networkPolicy(
            String operatorNamespace, boolean allowsAllNamespaces, List<String> operatorCidrs) {
        Map<String, String> labels = Labels.ofNodeSet(names.setName());
        NetworkPolicy policy = new NetworkPolicyBuilder(NETWORK_POLICY_TEMPLATE)
                .withMetadata(metadata(names.disruptionBudgetAndNetworkPolicyName(), labels))
                .build();
        policy.getSpec().setPodSelector(selector(labels));
        List<NetworkPolicyPeer> peers = policy.getSpec().getIngress().getFirst().getFrom();
        if (allowsAllNamespaces) {
            peers.getFirst().setNamespaceSelector(new LabelSelector());
        }
        peers.getLast().setNamespaceSelector(selector(Map.of("kubernetes.io/metadata.name", operatorNamespace)));
        operatorCidrs.forEach(cidr -> peers.add(new NetworkPolicyPeer(new IPBlock(cidr, List.of()), null, null)));
        return policy;
    }

    public StatefulSet statefulSet(
            int nodeIndex, boolean platformAssignsUserIds, Collection<StatefulSet> existing, SpreadRule spread) {
        Map<String, String> labels = Labels.ofNode(names.setName(), nodeIndex);
        StatefulSet node = new StatefulSetBuilder(STATEFUL_SET_TEMPLATE)
                .withMetadata(metadata(names.nodeName(nodeIndex), labels))
                .build();
        // Admission policies often require the same labels on a workload as on its pods.
        spec.podLabels().forEach(node.getMetadata().getLabels()::putIfAbsent);
        node.getSpec().setServiceName(names.nodeName(nodeIndex));
        node.getSpec().setSelector(selector(labels));
        node.getSpec()
                .getTemplate()
                .setMetadata(new ObjectMetaBuilder()
                        .addToLabels(spec.podLabels())
                        .addToLabels(labels)
                        .addToAnnotations(spec.podAnnotations())
                        .addToAnnotations(
                                CONFIG_HASH_ANNOTATION,
                                NodeUser.hash(RedisConfiguration.render(spec) + files.fingerprint()))
                        .build());
        PodSpec pod = node.getSpec().getTemplate().getSpec();
        if (platformAssignsUserIds) {
            PodSecurityContext context = pod.getSecurityContext();
            context.setRunAsUser(null);
            context.setRunAsGroup(null);
            context.setFsGroup(null);
        }
        pod.setImagePullSecrets(spec.imagePullSecrets().stream()
                .map(secret -> new LocalObjectReference(secret.name()))
                .toList());
        pod.getVolumes().getFirst().getProjected().setSources(volumeProjections());
        configureScheduling(pod);
        spread.applyTo(pod, names.setName(), spec.nodes());
        configureContainer(pod.getContainers().getFirst(), limits(node, existing));
        configureStorage(node, spec.storage(), existing);
        PodPlatformSettings.applyTo(node, existing);
        return node;
    }

    private void configureScheduling(PodSpec pod) {
        Scheduling scheduling = spec.scheduling();
        pod.setPriorityClassName(scheduling.priorityClassName());
        pod.setNodeSelector(scheduling.nodeSelector());
        pod.setTolerations(scheduling.tolerations().stream()
                .map(toleration -> new TolerationBuilder()
                        .withKey(toleration.key())
                        .withOperator(toleration.operator())
                        .withValue(toleration.value())
                        .withEffect(toleration.effect())
                        .withTolerationSeconds(toleration.tolerationSeconds())
                        .build())
                .toList());
    }

    /** Returns the command of the Redis container. */
    static List<String> command(boolean hasStorage) {
        List<String> command = new ArrayList<>(STATEFUL_SET_TEMPLATE
                .getSpec()
                .getTemplate()
                .getSpec()
                .getContainers()
                .getFirst()
                .getCommand());
        if (hasStorage) {
            command.add(STORAGE_SCRIPT + command.removeLast());
        }
        return command;
    }

    /**
     * Returns the limits of the Redis container. An existing node without the memory for TLS keeps its limit, so that an
     * upgrade neither restarts it nor exceeds a quota.
     */
    private Map<String, Quantity> limits(StatefulSet node, Collection<StatefulSet> existing) {
        Map<String, Quantity> withoutTls = RedisConfiguration.resourceLimits(spec);
        boolean keepsLimit = existing.stream()
                .filter(known ->
                        known.getMetadata().getName().equals(node.getMetadata().getName()))
                .flatMap(known -> known.getSpec().getTemplate().getSpec().getContainers().stream())
                .map(Container::getResources)
                .anyMatch(resources -> resources != null
                        && Objects.equals(resources.getLimits().get("memory"), withoutTls.get("memory")));
        return spec.tls() == Tls.Enabled && !keepsLimit ? RedisConfiguration.resourceLimitsWithTls(spec) : withoutTls;
    }

    private void configureContainer(Container redis, Map<String, Quantity> limits) {
        redis.setImage(spec.image());
        redis.setCommand(command(spec.storage() != null));
        ResourceRequirements resources = new ResourceRequirements();
        resources.setRequests(RedisConfiguration.mergeQuantities(
                DEFAULT_RESOURCE_REQUESTS, spec.resources().requests()));
        resources.setLimits(limits);
        redis.setResources(resources);
        if (spec.tls() == Tls.Enabled) {
            redis.getReadinessProbe().setPeriodSeconds(TLS_PROBE_PERIOD_SECONDS);
        }
    }

    private static void configureStorage(
            StatefulSet node, @Nullable Storage storage, Collection<StatefulSet> existing) {
        StatefulSetSpec set = node.getSpec();
        if (storage == null) {
            set.setVolumeClaimTemplates(List.of());
            Container redis = set.getTemplate().getSpec().getContainers().getFirst();
            redis.getVolumeMounts().removeIf(mount -> mount.getName().equals("data"));
            return;
        }
        PersistentVolumeClaimSpec claim =
                set.getVolumeClaimTemplates().getFirst().getSpec();
        claim.setStorageClassName(storage.storageClassName());
        claim.setResources(new VolumeResourceRequirementsBuilder()
                .addToRequests("storage", volumeSize(node, storage, existing))
                .build());
    }

    /**
     * Returns the volume size from the existing StatefulSet, or else from the spec. The size is immutable. The API
     * server may normalize it, such as 1024Mi to 1Gi, which would otherwise look like a change.
     */
    private static Quantity volumeSize(StatefulSet node, Storage storage, Collection<StatefulSet> existing) {
        return existing.stream()
                .filter(known ->
                        known.getMetadata().getName().equals(node.getMetadata().getName()))
                .flatMap(known -> known.getSpec().getVolumeClaimTemplates().stream())
                .map(claim -> claim.getSpec().getResources().getRequests().get("storage"))
                .findAny()
                .orElseGet(() -> new Quantity(storage.size()));
    }

    /**
     * Returns the projected volume sources that Redis pods mount. They exclude the operator's password and the CA's
     * private key.
     */
    private List<VolumeProjection> volumeProjections() {
        List<VolumeProjection> sources = new ArrayList<>();
        sources.add(
                !files.hasFunctions()
                        ? volumeProjections(
                                names.nodeFilesSecretName(), RedisConfiguration.FILE_NAME, NodeFiles.ACL_FILE)
                        : volumeProjections(
                                names.nodeFilesSecretName(),
                                RedisConfiguration.FILE_NAME,
                                NodeFiles.ACL_FILE,
                                NodeFiles.FUNCTIONS_FILE));
        if (files.hasCertificate()) {
            sources.add(volumeProjections(
                    names.tlsSecretName(), NodeFiles.CA_FILE, NodeFiles.CERTIFICATE_FILE, NodeFiles.PRIVATE_KEY_FILE));
        }
        return sources;
    }

    private static VolumeProjection volumeProjections(String secret, String... files) {
        return new VolumeProjectionBuilder()
                .withNewSecret()
                .withName(secret)
                .withItems(List.of(files).stream()
                        .map(file -> new KeyToPathBuilder()
                                .withKey(file)
                                .withPath(file)
                                .build())
                        .toList())
                .endSecret()
                .build();
    }

    private static LabelSelector selector(Map<String, String> labels) {
        return new LabelSelector(null, labels);
    }

    private ObjectMeta metadata(String name, Map<String, String> labels) {
        return new ObjectMetaBuilder()
                .withName(name)
                .withNamespace(names.namespace())
                .withLabels(labels)
                .build();
    }
}
