package dev.holdfast.operator.lock;

import dev.holdfast.contract.DurationText;
import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.HolderService;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.lock.migration.ShardMigration.LockLayout;
import dev.holdfast.operator.lock.routing.ServicePorts;
import dev.holdfast.operator.lock.status.SettingsAppliedCondition;
import io.fabric8.kubernetes.api.model.IntOrString;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.ServiceBuilder;
import io.fabric8.kubernetes.api.model.ServicePort;
import io.fabric8.kubernetes.api.model.ServicePortBuilder;
import io.fabric8.kubernetes.api.model.discovery.v1.Endpoint;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointBuilder;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointSlice;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointSliceBuilder;
import io.fabric8.kubernetes.api.model.rbac.RoleBinding;
import io.fabric8.kubernetes.api.model.rbac.RoleBindingBuilder;
import io.fabric8.kubernetes.api.model.rbac.Subject;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.stream.Stream;

/** Builds the objects that a lock needs in its namespace. */
final class LockResources {

    /** The ClusterRole of sidecars. A RoleBinding grants it to the service accounts of a lock's pods. */
    static final String SIDECAR_CLUSTER_ROLE = "holdfast-sidecar";

    /**
     * The label that identifies the holders' Service. The Service's name cannot identify it, because users choose that
     * name.
     */
    private static final String COMPONENT_LABEL = "app.kubernetes.io/component";

    /** The annotation on a sharded lock's Secret that stores the longest lease duration that a pod may still hold. */
    private static final String MAX_HELD_LEASE_DURATION_ANNOTATION = "holdfast.dev/longest-lease";

    private static final String HOLDER_COMPONENT_LABEL_VALUE = "holder";
    private static final String SERVICE_NAME_LABEL = "kubernetes.io/service-name";

    private final DistributedLockSpec spec;
    private final String lockName;
    private final String namespace;
    private final String revision;

    LockResources(DistributedLock lock) {
        this.spec = lock.getSpec();
        this.lockName = lock.getMetadata().getName();
        this.namespace = lock.getMetadata().getNamespace();
        this.revision = SettingsAppliedCondition.revisionOf(lock);
    }

    /** The Secret with the configuration of the lock's sidecars. */
    Secret configurationSecret(
            LockFile.Nodes nodes, LockLayout lockLayout, boolean isPausedElsewhere, boolean inheritsLeaseLimit) {
        // Only the cluster's Redis shortens its quarantine to a lock's lease limit, and so requires it.
        boolean isLeaseLimitRequired = spec.nodeSet() == null;
        LockFile file = spec.file(lockName, namespace, nodes)
                .withShards(lockLayout.shardCount(), lockLayout.resize().newShardCount())
                .withLeaseLimit(spec.leaseLimit()
                        .filter(_ -> !inheritsLeaseLimit)
                        .map(longest -> new LockFile.LeaseLimit(longest, isLeaseLimitRequired)));
        return new SecretBuilder()
                .withNewMetadata()
                .withName(PodContract.lockObject(lockName))
                .withNamespace(namespace)
                .withLabels(Labels.ofLock(lockName))
                .withAnnotations(
                        lockLayout.shardCount() == 0
                                ? Map.of()
                                : Map.of(
                                        MAX_HELD_LEASE_DURATION_ANNOTATION,
                                        DurationText.format(lockLayout.maxHeldLeaseDuration())))
                .endMetadata()
                .withType("Opaque")
                .addToData(
                        LockFile.name(lockName),
                        SecretStore.encodeBase64(Json.serializePretty(
                                (isPausedElsewhere || lockLayout.resize().requiresPause() ? file.suspended() : file)
                                        .toJson(revision))))
                .build();
    }

    /** Whether this Secret names a node set that clusters share; see {@link NodeSetNames#uid}. */
    boolean refersToSharedNodeSet(Secret secret) {
        return LockFile.uidIn(Json.parseObject(SecretStore.decodedValue(secret, LockFile.name(lockName))))
                .filter(uid -> uid.startsWith("shared."))
                .isPresent();
    }

    /**
     * Returns the longest lease duration that a pod may still hold, as recorded in an annotation of this Secret. Empty
     * if it is absent or invalid.
     */
    static Optional<Duration> recordedMaxHeldLeaseDuration(Secret secret) {
        return Optional.ofNullable(secret.getMetadata().getAnnotations().get(MAX_HELD_LEASE_DURATION_ANNOTATION))
                .flatMap(DurationText::ofResource)
                .filter(lease -> lease.compareTo(DistributedLockSpec.MAX_LEASE) <= 0);
    }

    /** The Service of the holders. It has no selector, because the operator writes its EndpointSlice. */
    List<Service> services() {
        return holderServiceSpec()
                .map(service -> new ServiceBuilder()
                        .withNewMetadata()
                        .withName(serviceName(service))
                        .withNamespace(namespace)
                        .withLabels(Labels.ofLock(lockName))
                        .addToLabels(COMPONENT_LABEL, HOLDER_COMPONENT_LABEL_VALUE)
                        .endMetadata()
                        .withNewSpec()
                        .withType("ClusterIP")
                        .withPorts(service.ports().stream()
                                .map(LockResources::toServicePort)
                                .toList())
                        .endSpec()
                        .build())
                .toList();
    }

    static boolean isHolderService(Service service) {
        return HOLDER_COMPONENT_LABEL_VALUE.equals(
                service.getMetadata().getLabels().get(COMPONENT_LABEL));
    }

    /** The spec of the holders' Service, if the lock has one. */
    private Stream<HolderService> holderServiceSpec() {
        return Stream.ofNullable(spec.exposure().service());
    }

    private String serviceName(HolderService service) {
        return service.name() == null ? lockName : service.name();
    }

    private static ServicePort toServicePort(DistributedLockSpec.Port port) {
        return new ServicePortBuilder()
                .withName(port.name())
                .withPort(port.port())
                .withTargetPort(port.targetPort() == null ? new IntOrString(port.port()) : port.targetPort())
                .withProtocol("TCP")
                .build();
    }

    /** The EndpointSlice of the holders' Service. The holders are its only endpoints. */
    List<EndpointSlice> endpointSlices(List<Pod> holders) {
        return holderServiceSpec()
                .map(service -> buildEndpointSlice(service, holders))
                .toList();
    }

    private EndpointSlice buildEndpointSlice(HolderService exposed, List<Pod> holders) {
        String service = serviceName(exposed);
        Map<String, String> labels = new HashMap<>(Labels.ofLock(lockName));
        labels.put(SERVICE_NAME_LABEL, service);
        labels.put("endpointslice.kubernetes.io/managed-by", "holdfast.dev");
        List<Endpoint> endpoints =
                holders.stream().flatMap(pod -> endpoint(pod).stream()).toList();
        String address =
                endpoints.isEmpty() ? "" : endpoints.getFirst().getAddresses().getFirst();
        // The address type of a slice cannot change, so IPv6 has its own slice.
        boolean isIpv6 = address.contains(":");
        return new EndpointSliceBuilder()
                .withNewMetadata()
                .withName(sliceName(service, isIpv6))
                .withNamespace(namespace)
                .withLabels(labels)
                .endMetadata()
                .withAddressType(isIpv6 ? "IPv6" : "IPv4")
                .withEndpoints(endpoints)
                .withPorts(exposed.ports().stream()
                        .flatMap(port -> ServicePorts.endpointPort(port, holders).stream())
                        .toList())
                .build();
    }

    private static String sliceName(String service, boolean isIpv6) {
        return service + (isIpv6 ? "-holder-ipv6" : "-holder");
    }

    static boolean isEndpointSliceOfHolderService(EndpointSlice slice) {
        String service = slice.getMetadata().getLabels().getOrDefault(SERVICE_NAME_LABEL, "");
        return slice.getMetadata()
                .getName()
                .equals(sliceName(service, slice.getAddressType().equals("IPv6")));
    }

    private static Optional<Endpoint> endpoint(Pod pod) {
        String address = pod.getStatus() == null ? null : pod.getStatus().getPodIP();
        if (address == null || address.isEmpty()) {
            return Optional.empty();
        }
        boolean ready = pod.getStatus().getConditions().stream()
                .anyMatch(condition -> condition.getType().equals("Ready")
                        && condition.getStatus().equals("True"));
        boolean terminating = pod.getMetadata().getDeletionTimestamp() != null;
        return Optional.of(new EndpointBuilder()
                .withAddresses(address)
                .withNewConditions()
                .withReady(ready && !terminating)
                .withServing(ready)
                .withTerminating(terminating)
                .endConditions()
                .withNodeName(pod.getSpec().getNodeName())
                .withNewTargetRef()
                .withKind("Pod")
                .withName(pod.getMetadata().getName())
                .withNamespace(pod.getMetadata().getNamespace())
                .withUid(pod.getMetadata().getUid())
                .endTargetRef()
                .build());
    }

    /**
     * The RoleBinding that allows the sidecars of the lock's pods to publish their condition. Empty if there are no
     * service accounts.
     */
    List<RoleBinding> roleBindings(SortedSet<String> serviceAccounts) {
        if (serviceAccounts.isEmpty()) {
            return List.of();
        }
        List<Subject> subjects = serviceAccounts.stream()
                .map(account -> new Subject(null, "ServiceAccount", account, namespace))
                .toList();
        return List.of(new RoleBindingBuilder()
                .withNewMetadata()
                .withName(PodContract.lockObject(lockName))
                .withNamespace(namespace)
                .withLabels(Labels.ofLock(lockName))
                .endMetadata()
                .withNewRoleRef("rbac.authorization.k8s.io", "ClusterRole", SIDECAR_CLUSTER_ROLE)
                .withSubjects(subjects)
                .build());
    }

    /**
     * Whether this is the lock's RoleBinding for sidecars, under its current name or under {@code
     * holdfast-lock-<name>}, its name in format 0. Matching that name makes the operator delete that old binding, so that service
     * accounts do not keep a permission that they no longer need.
     */
    static boolean isSidecarBinding(DistributedLock lock, RoleBinding binding) {
        String name = lock.getMetadata().getName();
        return List.of(PodContract.lockObject(name), "holdfast-lock-" + name)
                .contains(binding.getMetadata().getName());
    }
}
