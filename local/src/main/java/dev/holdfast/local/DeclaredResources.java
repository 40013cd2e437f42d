package dev.holdfast.local;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.contract.DurationText;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.local.LauncherException.UsageException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The locks and node sets declared in the user's resource files, plus the default node set if a lock uses it. */
record DeclaredResources(List<DeclaredNodeSet> nodeSets, List<DeclaredLock> locks) {
    private static final List<String> SUPPORTED_KINDS = List.of(DistributedLock.KIND, RedisNodeSet.KIND);

    /**
     * The kinds of list resources: {@code List} as kubectl writes it, and the typed lists that the API server returns.
     */
    private static final List<String> LIST_KINDS =
            List.of("List", DistributedLock.KIND + "List", RedisNodeSet.KIND + "List");

    record DeclaredNodeSet(String name, RedisNodeSetSpec spec) {}

    record DeclaredLock(String name, String namespace, DistributedLockSpec spec, DeclaredNodeSet nodeSet) {}

    /** The top-level fields of a Kubernetes resource. */
    private record Document(
            @Nullable String apiVersion,
            @Nullable String kind,
            @Nullable Metadata metadata,
            @Nullable JsonNode spec,
            @Nullable JsonNode status) {}

    /**
     * The metadata fields that this command reads. The other standard Kubernetes fields are ignored, and unknown ones
     * are rejected.
     */
    @JsonIgnoreProperties({
        "creationTimestamp",
        "deletionGracePeriodSeconds",
        "deletionTimestamp",
        "finalizers",
        "generateName",
        "generation",
        "managedFields",
        "ownerReferences",
        "resourceVersion",
        "selfLink",
        "uid"
    })
    record Metadata(
            String name,
            String namespace,
            @Nullable Map<String, String> labels,
            @Nullable Map<String, String> annotations) {
        Metadata {
            name = name == null ? "" : name;
            namespace = namespace == null ? "default" : namespace;
        }
    }

    DeclaredResources {
        nodeSets = List.copyOf(nodeSets);
        locks = List.copyOf(locks);
    }

    /**
     * Reads the files, and stops at the first error. Skips resources of other APIs, such as a Deployment beside its
     * lock.
     */
    static DeclaredResources read(List<Path> files) throws UsageException {
        var nodeSets = new LinkedHashMap<String, DeclaredNodeSet>();
        var documentsOfLocks = new LinkedHashMap<Metadata, YamlDocument>();
        var names = new HashMap<String, Metadata>();
        var limits = new YamlLimits();
        for (var file : files) {
            for (var document : flattenLists(YamlDocument.readAll(file, limits))) {
                if (belongsToOtherApiGroup(document)) {
                    continue;
                }
                var metadata = parseMetadata(document);
                var kind = document.textAt("kind");
                var duplicate = names.put(kind + " " + metadata.name(), metadata);
                if (duplicate != null) {
                    var advice = duplicate.namespace().equals(metadata.namespace())
                            ? "; remove or rename one of them"
                            : " in the namespace " + duplicate.namespace() + "; give the resources of one namespace";
                    throw document.invalidFieldError(
                            "metadata.name", "is \"" + metadata.name() + "\", like that of another " + kind + advice);
                }
                if (kind.equals(DistributedLock.KIND)) {
                    documentsOfLocks.put(metadata, document);
                } else {
                    nodeSets.put(metadata.name(), new DeclaredNodeSet(metadata.name(), parseNodeSetSpec(document)));
                }
            }
        }
        if (documentsOfLocks.isEmpty()) {
            var place = files.size() == 1 ? files.getFirst() + ": declares" : "the files given declare";
            throw new UsageException(place + " no DistributedLock; add one");
        }
        addMissingNodeSetsForLocksExportedFromCluster(documentsOfLocks.values(), nodeSets);
        var locks = new ArrayList<DeclaredLock>();
        for (var entry : documentsOfLocks.entrySet()) {
            var spec = parseLockSpec(entry.getValue());
            var nodeSet = resolveNodeSet(spec, nodeSets, entry.getValue());
            locks.add(new DeclaredLock(entry.getKey().name(), entry.getKey().namespace(), spec, nodeSet));
        }
        return new DeclaredResources(List.copyOf(nodeSets.values()), locks);
    }

    /**
     * Returns a copy in which each node set's {@code maxLeaseDuration} is the longest lease of its locks. That
     * minimizes the quarantine, during which a restarted Redis node does not count toward a quorum. The demo has to
     * wait for the end of that quarantine.
     */
    DeclaredResources withShortQuarantine() {
        var shortenedSets = new LinkedHashMap<DeclaredNodeSet, DeclaredNodeSet>();
        for (var set : nodeSets) {
            var maxLease = locks.stream()
                    .filter(lock -> lock.nodeSet().equals(set))
                    .map(lock -> lock.spec().leaseDuration())
                    .max(Comparator.naturalOrder())
                    .orElse(set.spec().maxLeaseDuration());
            shortenedSets.put(
                    set,
                    new DeclaredNodeSet(
                            set.name(), RedisNodeSetSpec.ofNodes(set.spec().nodes(), maxLease)));
        }
        return new DeclaredResources(
                List.copyOf(shortenedSets.values()),
                locks.stream()
                        .map(lock -> new DeclaredLock(
                                lock.name(),
                                lock.namespace(),
                                lock.spec(),
                                requireNonNull(shortenedSets.get(lock.nodeSet()))))
                        .toList());
    }

    private static List<YamlDocument> flattenLists(List<YamlDocument> documents) throws UsageException {
        var single = new ArrayList<YamlDocument>();
        for (var document : documents) {
            single.addAll(
                    LIST_KINDS.contains(document.textAt("kind"))
                            ? flattenLists(document.listEntries("items"))
                            : List.of(document));
        }
        return single;
    }

    /**
     * Whether the resource has a {@code metadata.uid}, which shows that it was exported from a Kubernetes cluster. For
     * such a resource, the launcher substitutes local Redis nodes for an external or missing node set, instead of
     * reporting an error.
     */
    private static boolean isExportedFromCluster(YamlDocument document) {
        return !document.textAt("metadata.uid").isEmpty();
    }

    /**
     * Adds each node set that is missing from the files but used by a lock that was exported from a cluster. The added
     * set's {@code maxLeaseDuration} covers the longest lease of those locks.
     */
    private static void addMissingNodeSetsForLocksExportedFromCluster(
            Collection<YamlDocument> locks, Map<String, DeclaredNodeSet> nodeSets) throws UsageException {
        var maxLease = new LinkedHashMap<String, Duration>();
        for (var document : locks) {
            if (isExportedFromCluster(document)) {
                var spec = parseLockSpec(document);
                var name = requireNonNullElse(spec.nodeSet(), PodContract.CLUSTER_NODE_SET);
                var known = maxLease.getOrDefault(name, RedisNodeSetSpec.DEFAULT_MAX_LEASE);
                maxLease.put(name, spec.leaseDuration().compareTo(known) > 0 ? spec.leaseDuration() : known);
            }
        }
        maxLease.forEach((name, lease) -> nodeSets.putIfAbsent(
                name, new DeclaredNodeSet(name, RedisNodeSetSpec.ofNodes(RedisNodeSetSpec.NODES, lease))));
    }

    private static boolean belongsToOtherApiGroup(YamlDocument document) {
        return !document.textAt("apiVersion").isEmpty()
                && !document.textAt("apiVersion").toLowerCase(Locale.ROOT).startsWith(DistributedLock.GROUP)
                && !SUPPORTED_KINDS.contains(document.textAt("kind"));
    }

    private static Metadata parseMetadata(YamlDocument document) throws UsageException {
        var metadata = document.read("", Document.class).metadata();
        requireOneOf(List.of(DistributedLock.API_VERSION), document, "apiVersion");
        requireOneOf(SUPPORTED_KINDS, document, "kind");
        if (metadata == null || metadata.name().isEmpty()) {
            throw document.invalidFieldError("metadata.name", "is missing; give the resource a name");
        }
        requireDnsLabel(document, "metadata.name", metadata.name());
        requireDnsLabel(document, "metadata.namespace", metadata.namespace());
        return metadata;
    }

    private static void requireOneOf(List<String> known, YamlDocument document, String path) throws UsageException {
        var text = document.textAt(path);
        if (!known.contains(text)) {
            var found = text.isEmpty() ? "missing" : "\"" + text + "\"";
            throw document.invalidFieldError(path, "is " + found + "; write " + String.join(" or ", known));
        }
    }

    private static void requireDnsLabel(YamlDocument document, String path, String name) throws UsageException {
        if (!name.matches("[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?")) {
            throw document.invalidFieldError(
                    path, "is \"" + name + "\"; use at most 63 lower-case letters, digits and \"-\"");
        }
    }

    private static DistributedLockSpec parseLockSpec(YamlDocument document) throws UsageException {
        var spec = document.read("spec", DistributedLockSpec.class);
        requireDurationInRange(document, "spec.leaseDuration", spec.leaseDuration(), DistributedLockSpec.MIN_LEASE);
        requireDurationInRange(document, "spec.lockDelay", spec.lockDelay(), Duration.ZERO);
        var maxHold = spec.maxHold();
        if (maxHold != null && maxHold.compareTo(DistributedLockSpec.MIN_LEASE) < 0) {
            throw document.invalidFieldError(
                    "spec.maxHold",
                    "is " + DurationText.format(maxHold) + "; write at least 1s, or leave it out for no limit");
        }
        var startup = spec.appHealth() == null ? null : spec.appHealth().startupTimeout();
        if (startup != null && startup.toSeconds() < 1) {
            throw document.invalidFieldError(
                    "spec.appHealth.startupTimeout",
                    "is " + DurationText.format(startup) + "; write at least 1s, or leave it out for 1m");
        }
        requireValidHandOverTimeout(document, "spec.handOverTimeout", spec.handOverTimeout());
        requireValidHandOverTimeout(document, "spec.shardHandOverTimeout", spec.shardHandOverTimeout());
        ModeRules.validate(document, spec);
        var maxLease = spec.maxLeaseDuration();
        if (maxLease != null) {
            requireDurationInRange(document, "spec.maxLeaseDuration", maxLease, spec.leaseDuration());
        }
        return spec;
    }

    private static void requireValidHandOverTimeout(YamlDocument document, String field, @Nullable Duration timeout)
            throws UsageException {
        if (timeout != null && (timeout.toSeconds() < 10 || timeout.compareTo(Duration.ofHours(24)) > 0)) {
            throw document.invalidFieldError(
                    field,
                    "is " + DurationText.format(timeout) + "; write 10s to 24h, or leave it out to wait for the work");
        }
    }

    private static RedisNodeSetSpec parseNodeSetSpec(YamlDocument document) throws UsageException {
        var spec = document.read("spec", RedisNodeSetSpec.class);
        // Check the raw value, because the record replaces an explicit 0 with its default.
        var nodes = document.textAt("spec.nodes");
        if (!nodes.isEmpty() && !RedisNodeSetSpec.NODE_COUNTS.contains(Integer.valueOf(nodes))) {
            throw document.invalidFieldError("spec.nodes", "is " + nodes + "; write 1, 3, 5, 7 or 9");
        }
        requireDurationInRange(
                document, "spec.maxLeaseDuration", spec.maxLeaseDuration(), DistributedLockSpec.MIN_LEASE);
        if (spec.external() != null && isExportedFromCluster(document)) {
            return RedisNodeSetSpec.ofNodes(spec.nodes(), spec.maxLeaseDuration());
        }
        if (spec.external() != null) {
            throw document.invalidFieldError(
                    "spec.external", "names existing Redis nodes, which this command cannot use; remove external");
        }
        return spec;
    }

    private static void requireDurationInRange(YamlDocument document, String path, Duration value, Duration min)
            throws UsageException {
        if (value.compareTo(min) < 0 || value.compareTo(DistributedLockSpec.MAX_LEASE) > 0) {
            throw document.invalidFieldError(
                    path,
                    "is " + DurationText.format(value) + "; write a duration from " + DurationText.format(min) + " to "
                            + DurationText.format(DistributedLockSpec.MAX_LEASE));
        }
    }

    private static DeclaredNodeSet resolveNodeSet(
            DistributedLockSpec lock, Map<String, DeclaredNodeSet> nodeSets, YamlDocument document)
            throws UsageException {
        var name = requireNonNullElse(lock.nodeSet(), PodContract.CLUSTER_NODE_SET);
        if (lock.nodeSet() == null) {
            nodeSets.putIfAbsent(name, new DeclaredNodeSet(name, RedisNodeSetSpec.ofNodes(RedisNodeSetSpec.NODES)));
        }
        var nodeSet = nodeSets.get(name);
        if (nodeSet == null) {
            throw document.invalidFieldError(
                    "spec.nodeSet",
                    "is \"" + name + "\", but no file given declares that RedisNodeSet; add it, or leave nodeSet out");
        }
        var maxLease = nodeSet.spec().maxLeaseDuration();
        if (lock.leaseDuration().compareTo(maxLease) > 0) {
            throw document.invalidFieldError(
                    "spec.leaseDuration",
                    "is " + DurationText.format(lock.leaseDuration())
                            + ", above maxLeaseDuration " + DurationText.format(maxLease) + " of RedisNodeSet \""
                            + name + "\"; shorten leaseDuration or lengthen maxLeaseDuration");
        }
        return nodeSet;
    }
}
