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
import dev.holdfast.local.LocalFailure.Usage;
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
    private static final List<String> KINDS = List.of(DistributedLock.KIND, RedisNodeSet.KIND);

    /**
     * The kinds of list resources: {@code List} as kubectl writes it, and the typed lists that the API server returns.
     */
    private static final List<String> LISTS =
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
    static DeclaredResources read(List<Path> files) throws Usage {
        var nodeSets = new LinkedHashMap<String, DeclaredNodeSet>();
        var documentsOfLocks = new LinkedHashMap<Metadata, YamlDocument>();
        var names = new HashMap<String, Metadata>();
        for (var file : files) {
            for (var document : withoutLists(YamlDocument.readAll(file))) {
                if (isOfAnotherApi(document)) {
                    continue;
                }
                var metadata = metadata(document);
                var kind = document.text("kind");
                var namesake = names.put(kind + " " + metadata.name(), metadata);
                if (namesake != null) {
                    var advice = namesake.namespace().equals(metadata.namespace())
                            ? "; remove or rename one of them"
                            : " in the namespace " + namesake.namespace() + "; give the resources of one namespace";
                    throw document.wrong(
                            "metadata.name", "is \"" + metadata.name() + "\", like that of another " + kind + advice);
                }
                if (kind.equals(DistributedLock.KIND)) {
                    documentsOfLocks.put(metadata, document);
                } else {
                    nodeSets.put(metadata.name(), new DeclaredNodeSet(metadata.name(), nodeSet(document)));
                }
            }
        }
        if (documentsOfLocks.isEmpty()) {
            var place = files.size() == 1 ? files.getFirst() + ": declares" : "the files given declare";
            throw new Usage(place + " no DistributedLock; add one");
        }
        addStandIns(documentsOfLocks.values(), nodeSets);
        var locks = new ArrayList<DeclaredLock>();
        for (var entry : documentsOfLocks.entrySet()) {
            var spec = lock(entry.getValue());
            var nodeSet = nodeSetOf(spec, nodeSets, entry.getValue());
            locks.add(new DeclaredLock(entry.getKey().name(), entry.getKey().namespace(), spec, nodeSet));
        }
        return new DeclaredResources(List.copyOf(nodeSets.values()), locks);
    }

    /**
     * Returns a copy with the shortest possible quarantine, because the demo waits for a restarted Redis node to vote
     * again. Each node set's {@code maxLeaseDuration} becomes the longest lease of its locks.
     */
    DeclaredResources withShortQuarantine() {
        var quick = new LinkedHashMap<DeclaredNodeSet, DeclaredNodeSet>();
        for (var set : nodeSets) {
            var longest = locks.stream()
                    .filter(lock -> lock.nodeSet().equals(set))
                    .map(lock -> lock.spec().leaseDuration())
                    .max(Comparator.naturalOrder())
                    .orElse(set.spec().maxLeaseDuration());
            quick.put(
                    set,
                    new DeclaredNodeSet(
                            set.name(), RedisNodeSetSpec.ofNodes(set.spec().nodes(), longest)));
        }
        return new DeclaredResources(
                List.copyOf(quick.values()),
                locks.stream()
                        .map(lock -> new DeclaredLock(
                                lock.name(), lock.namespace(), lock.spec(), requireNonNull(quick.get(lock.nodeSet()))))
                        .toList());
    }

    private static List<YamlDocument> withoutLists(List<YamlDocument> documents) throws Usage {
        var single = new ArrayList<YamlDocument>();
        for (var document : documents) {
            single.addAll(
                    LISTS.contains(document.text("kind"))
                            ? withoutLists(document.entries("items"))
                            : List.of(document));
        }
        return single;
    }

    /**
     * Whether the resource was exported from a cluster, as its UID shows. Such a resource was not written for this
     * command, so settings that work only in a cluster are replaced instead of rejected.
     */
    private static boolean isExported(YamlDocument document) {
        return !document.text("metadata.uid").isEmpty();
    }

    /**
     * Adds a substitute node set for exported locks whose own set is not in the files. Its {@code maxLeaseDuration}
     * covers the longest of their leases.
     */
    private static void addStandIns(Collection<YamlDocument> locks, Map<String, DeclaredNodeSet> nodeSets)
            throws Usage {
        var longest = new LinkedHashMap<String, Duration>();
        for (var document : locks) {
            if (isExported(document)) {
                var spec = lock(document);
                var name = requireNonNullElse(spec.nodeSet(), PodContract.CLUSTER_NODE_SET);
                var known = longest.getOrDefault(name, RedisNodeSetSpec.DEFAULT_MAX_LEASE);
                longest.put(name, spec.leaseDuration().compareTo(known) > 0 ? spec.leaseDuration() : known);
            }
        }
        longest.forEach((name, lease) -> nodeSets.putIfAbsent(
                name, new DeclaredNodeSet(name, RedisNodeSetSpec.ofNodes(RedisNodeSetSpec.NODES, lease))));
    }

    private static boolean isOfAnotherApi(YamlDocument document) {
        return !document.text("apiVersion").isEmpty()
                && !document.text("apiVersion").toLowerCase(Locale.ROOT).startsWith(DistributedLock.GROUP)
                && !KINDS.contains(document.text("kind"));
    }

    private static Metadata metadata(YamlDocument document) throws Usage {
        var metadata = document.read("", Document.class).metadata();
        requireOneOf(List.of(DistributedLock.API_VERSION), document, "apiVersion");
        requireOneOf(KINDS, document, "kind");
        if (metadata == null || metadata.name().isEmpty()) {
            throw document.wrong("metadata.name", "is missing; give the resource a name");
        }
        requireName(document, "metadata.name", metadata.name());
        requireName(document, "metadata.namespace", metadata.namespace());
        return metadata;
    }

    private static void requireOneOf(List<String> known, YamlDocument document, String path) throws Usage {
        var text = document.text(path);
        if (!known.contains(text)) {
            var found = text.isEmpty() ? "missing" : "\"" + text + "\"";
            throw document.wrong(path, "is " + found + "; write " + String.join(" or ", known));
        }
    }

    private static void requireName(YamlDocument document, String path, String name) throws Usage {
        if (!name.matches("[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?")) {
            throw document.wrong(path, "is \"" + name + "\"; use at most 63 lower-case letters, digits and \"-\"");
        }
    }

    private static DistributedLockSpec lock(YamlDocument document) throws Usage {
        var spec = document.read("spec", DistributedLockSpec.class);
        requireDuration(document, "spec.leaseDuration", spec.leaseDuration(), DistributedLockSpec.SHORTEST_LEASE);
        requireDuration(document, "spec.lockDelay", spec.lockDelay(), Duration.ZERO);
        var maxHold = spec.maxHold();
        if (maxHold != null && maxHold.compareTo(DistributedLockSpec.SHORTEST_LEASE) < 0) {
            throw document.wrong(
                    "spec.maxHold",
                    "is " + DurationText.format(maxHold) + "; write at least 1s, or leave it out for no limit");
        }
        var startup = spec.appHealth() == null ? null : spec.appHealth().startupTimeout();
        if (startup != null && startup.toSeconds() < 1) {
            throw document.wrong(
                    "spec.appHealth.startupTimeout",
                    "is " + DurationText.format(startup) + "; write at least 1s, or leave it out for 1m");
        }
        requireHandOverTimeout(document, "spec.handOverTimeout", spec.handOverTimeout());
        requireHandOverTimeout(document, "spec.shardHandOverTimeout", spec.shardHandOverTimeout());
        ModeRules.require(document, spec);
        var longest = spec.maxLeaseDuration();
        if (longest != null) {
            requireDuration(document, "spec.maxLeaseDuration", longest, spec.leaseDuration());
        }
        return spec;
    }

    private static void requireHandOverTimeout(YamlDocument document, String field, @Nullable Duration timeout)
            throws Usage {
        if (timeout != null && (timeout.toSeconds() < 10 || timeout.compareTo(Duration.ofHours(24)) > 0)) {
            throw document.wrong(
                    field, "is " + DurationText.format(timeout) + "; write 10s to 24h, or leave it out for 30s");
        }
    }

    private static RedisNodeSetSpec nodeSet(YamlDocument document) throws Usage {
        var spec = document.read("spec", RedisNodeSetSpec.class);
        // Check the raw value, because the record replaces an explicit 0 with its default.
        var nodes = document.text("spec.nodes");
        if (!nodes.isEmpty() && !RedisNodeSetSpec.NODE_COUNTS.contains(Integer.valueOf(nodes))) {
            throw document.wrong("spec.nodes", "is " + nodes + "; write 1, 3, 5, 7 or 9");
        }
        requireDuration(document, "spec.maxLeaseDuration", spec.maxLeaseDuration(), DistributedLockSpec.SHORTEST_LEASE);
        if (spec.external() != null && isExported(document)) {
            return RedisNodeSetSpec.ofNodes(spec.nodes(), spec.maxLeaseDuration());
        }
        if (spec.external() != null) {
            throw document.wrong(
                    "spec.external", "names existing Redis nodes, which this command cannot use; remove external");
        }
        return spec;
    }

    private static void requireDuration(YamlDocument document, String path, Duration value, Duration least)
            throws Usage {
        if (value.compareTo(least) < 0 || value.compareTo(DistributedLockSpec.LONGEST_LEASE) > 0) {
            throw document.wrong(
                    path,
                    "is " + DurationText.format(value) + "; write a duration from " + DurationText.format(least)
                            + " to " + DurationText.format(DistributedLockSpec.LONGEST_LEASE));
        }
    }

    private static DeclaredNodeSet nodeSetOf(
            DistributedLockSpec lock, Map<String, DeclaredNodeSet> nodeSets, YamlDocument document) throws Usage {
        var name = requireNonNullElse(lock.nodeSet(), PodContract.CLUSTER_NODE_SET);
        if (lock.nodeSet() == null) {
            nodeSets.putIfAbsent(name, new DeclaredNodeSet(name, RedisNodeSetSpec.ofNodes(RedisNodeSetSpec.NODES)));
        }
        var nodeSet = nodeSets.get(name);
        if (nodeSet == null) {
            throw document.wrong(
                    "spec.nodeSet",
                    "is \"" + name + "\", but no file given declares that RedisNodeSet; add it, or leave nodeSet out");
        }
        var longest = nodeSet.spec().maxLeaseDuration();
        if (lock.leaseDuration().compareTo(longest) > 0) {
            throw document.wrong(
                    "spec.leaseDuration",
                    "is " + DurationText.format(lock.leaseDuration())
                            + ", above maxLeaseDuration " + DurationText.format(longest) + " of RedisNodeSet \""
                            + name + "\"; shorten leaseDuration or lengthen maxLeaseDuration");
        }
        return nodeSet;
    }
}
