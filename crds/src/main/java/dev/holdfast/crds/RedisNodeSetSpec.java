package dev.holdfast.crds;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyDescription;
import io.fabric8.crd.generator.annotation.SchemaFrom;
import io.fabric8.generator.annotation.Default;
import io.fabric8.generator.annotation.Max;
import io.fabric8.generator.annotation.Min;
import io.fabric8.generator.annotation.Required;
import io.fabric8.generator.annotation.Size;
import io.fabric8.generator.annotation.ValidationRule;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The desired state of a node set: the number, image, storage and placement of its Redis nodes. */
@JsonInclude(JsonInclude.Include.NON_NULL)
@ValidationRule(
        value = "has(self.storage) == has(oldSelf.storage)",
        message = "storage never changes; make a new node set")
// The API server also checks the spec's own default against this rule, and only there is tls absent.
@ValidationRule(
        value = "has(self.external) || !has(self.tls)"
                + " || (self.tls in ['Enabled', 'On']) == (oldSelf.tls in ['Enabled', 'On'])",
        message = "tls never changes, because running pods could not reach the Redis nodes; write the set's current"
                + " value, such as tls: Disabled, or make a new node set")
@ValidationRule(
        value = "has(self.external) == has(oldSelf.external)",
        message = "external cannot be added or removed; make a new node set")
@ValidationRule(
        value = "!has(self.external) || !has(self.storage) || " + RedisNodeSetSpec.OPERATOR_RUNS_ANY_NODE_CEL,
        message = "external Redis nodes bring their own storage; remove storage")
@ValidationRule(
        value = "!has(self.external) || !has(self.external.durable) || !self.external.durable || has(self.storage) || !"
                + RedisNodeSetSpec.OPERATOR_RUNS_ANY_NODE_CEL,
        message =
                "a Redis node that the operator runs is durable only with a volume; add storage, or remove external.durable")
@ValidationRule(
        value = "!has(self.external) || !has(self.external.durable) || self.external.durable || !has(self.storage)"
                + " || !has(self.external.nodes) || self.external.nodes.exists(n, !self.external.nodes[n].run)",
        message = "Redis nodes that the operators run with storage are durable; remove external.durable")
@ValidationRule(
        value =
                "!has(self.external) || !has(self.external.clusters) || duration(self.maxLeaseDuration) >= duration('15s')",
        message = "with external.clusters, maxLeaseDuration must be at least 15s")
public record RedisNodeSetSpec(
        @JsonPropertyDescription(
                "How many Redis nodes the set has: 1, 3, 5, 7 or 9. Each is an independent master. A set of one"
                        + " tolerates no failure, and a set of three tolerates one.")
        @Default("3")
        @ValidationRule(value = "self in [1, 3, 5, 7, 9]", message = "nodes must be 1, 3, 5, 7 or 9")
        @ValidationRule(value = "self == oldSelf", message = "nodes never changes; make a new node set")
        int nodes,

        @JsonPropertyDescription("How many pods may use the locks of this node set. This number sets each Redis node's"
                + " connection limit. It also sets the memory limit, unless you set one in resources.")
        @Default("1000")
        @Min(1)
        @Max(100_000)
        int pods,

        @JsonPropertyDescription("The image of the Redis nodes. Valkey, or Redis 6.2 or later. If you use Redis for the"
                + " default node set, named cluster, it must be version 7 or later.")
        @Default(DEFAULT_IMAGE)
        @Size(min = 1, max = 512)
        String image,

        @JsonPropertyDescription(
                "Pull secrets for the image. By default, those of the namespace's default ServiceAccount.")
        @Size(max = 20)
        List<PullSecret> imagePullSecrets,

        @JsonPropertyDescription(
                "The longest lease on this node set, from 1s to 10m. A Redis node that may have lost data cannot"
                        + " vote for at least this long.")
        @SchemaFrom(type = String.class)
        @DurationField
        @ValidationRule(
                value = "duration(self) >= duration('1s') && duration(self) <= duration('10m')",
                message = "maxLeaseDuration must be from 1s to 10m")
        @ValidationRule(
                value = "duration(self) == duration(oldSelf)",
                message = "maxLeaseDuration never changes; make a new node set")
        Duration maxLeaseDuration,

        @JsonPropertyDescription(
                "A volume for each Redis node. Without it, a Redis node that restarts loses its data and"
                        + " goes into quarantine, during which it cannot vote.")
        @ValidationRule(value = "self == oldSelf", message = "storage never changes; make a new node set")
        @Nullable
        Storage storage,

        @JsonPropertyDescription("Requests and limits of each Redis node's container.")
        Resources resources,

        // Every release has stored its default in each set, so another default changes no set that exists.
        @JsonPropertyDescription(
                TLS_DESCRIPTION + " A set with external ignores this field, and uses external.tls. Never changes.")
        @Default("Enabled")
        Tls tls,

        @JsonPropertyDescription("Where Redis nodes may run.")
        Scheduling scheduling,

        @JsonPropertyDescription("Redis nodes that exist already, or that several clusters share.") @Nullable
        External external,

        @JsonPropertyDescription(
                "Additional labels of the Redis pods and their StatefulSets. A change replaces the pods,"
                        + " one at a time.")
        @JsonInclude(JsonInclude.Include.NON_EMPTY)
        @ValidationRule(value = VALID_KEYS_RULE, message = INVALID_KEY_MESSAGE)
        @ValidationRule(value = NO_RESERVED_KEYS_RULE, message = RESERVED_KEY_MESSAGE)
        @ValidationRule(
                value = "self.all(key, self[key].matches('^(" + KEY_NAME_REGEX + ")?$'))",
                message = "a label's value has at most 63 letters, digits and, between them, '-', '_' and '.'")
        @ValidationRule(
                value = "!self.exists(key, key in ['app.kubernetes.io/name', 'app.kubernetes.io/instance',"
                        + " 'app.kubernetes.io/managed-by'])",
                message = "the operator selects Redis pods by app.kubernetes.io/name, /instance and /managed-by; remove"
                        + " these labels")
        @ValidationRule(
                value = "!self.exists(key, key in ['controller-revision-hash', 'statefulset.kubernetes.io/pod-name',"
                        + " 'apps.kubernetes.io/pod-index'])",
                message = "Kubernetes sets controller-revision-hash, statefulset.kubernetes.io/pod-name and"
                        + " apps.kubernetes.io/pod-index; remove these labels")
        @ValidationRule(
                value = "self[?'istio.io/dataplane-mode'].orValue('none') == 'none'"
                        + " && self[?'sidecar.istio.io/inject'].orValue('false') == 'false'",
                message = "Redis pods stay out of service meshes; remove istio.io/dataplane-mode and"
                        + " sidecar.istio.io/inject")
        @ValidationRule(
                value = "self[?'velero.io/exclude-from-backup'].orValue('true') == 'true'",
                message = "a Redis node must never be restored from a backup; remove velero.io/exclude-from-backup")
        Map<String, String> podLabels,

        @JsonPropertyDescription("Additional annotations of the Redis pods, with at most " + MAX_ANNOTATION_CHARS
                + " characters in all. A change replaces the pods, one at a time.")
        @JsonInclude(JsonInclude.Include.NON_EMPTY)
        @ValidationRule(value = VALID_KEYS_RULE, message = INVALID_KEY_MESSAGE)
        @ValidationRule(value = NO_RESERVED_KEYS_RULE, message = RESERVED_KEY_MESSAGE)
        @ValidationRule(
                value = "self.map(key, size(key) + size(self[key])).sum() <= " + MAX_ANNOTATION_CHARS,
                message = "keys and values have at most " + MAX_ANNOTATION_CHARS + " characters in all")
        @ValidationRule(
                value = "self[?'linkerd.io/inject'].orValue('disabled') == 'disabled'",
                message = "Redis pods stay out of service meshes; remove linkerd.io/inject")
        Map<String, String> podAnnotations,

        @JsonPropertyDescription("Whether a PodDisruptionBudget lets drains evict only one Redis node at a time. Absent"
                + " means true. With false, a drain can evict a majority of the Redis nodes, which stops all locks.")
        @Nullable
        Boolean podDisruptionBudget) {

    /**
     * The limit on the total length of {@code podAnnotations}. It keeps the node sets and StatefulSets in the
     * operator's cache small.
     */
    static final int MAX_ANNOTATION_CHARS = 8192;

    /** The regular expression for a label or annotation key after its prefix. A label's value has the same form. */
    private static final String KEY_NAME_REGEX = "[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?";

    private static final String DNS_LABEL_REGEX = "[a-z0-9]([-a-z0-9]*[a-z0-9])?";
    private static final String VALID_KEYS_RULE = "self.all(key, key.matches('^(" + DNS_LABEL_REGEX + "([.]"
            + DNS_LABEL_REGEX + ")*/)?" + KEY_NAME_REGEX + "$') && key.indexOf('/') <= 253)";
    private static final String INVALID_KEY_MESSAGE =
            "write a key such as team or example.com/team: an optional DNS name and"
                    + " '/', then at most 63 letters, digits and, between them, '-', '_' and '.'";
    private static final String NO_RESERVED_KEYS_RULE = "!self.exists(key, key.matches('(^|[.])holdfast[.]dev/'))";
    private static final String RESERVED_KEY_MESSAGE = "the keys of holdfast.dev belong to the operator; remove them";

    /** A CEL expression for a spec with {@code external}: whether an operator runs any of its Redis nodes. */
    static final String OPERATOR_RUNS_ANY_NODE_CEL =
            "(has(self.external.nodes) && self.external.nodes.exists(n, self.external.nodes[n].run))";

    private static final String TLS_DESCRIPTION =
            "Whether connections to the Redis nodes use TLS: Enabled or Disabled.";

    /**
     * A CEL suffix that limits a quantity's digits and exponent. It is checked first, because
     * {@code isQuantity('1e-999999999')} keeps the API server busy for minutes.
     */
    private static final String QUANTITY_DIGIT_LIMIT_CEL_SUFFIX =
            ".matches('^[0-9.]{1,16}([eE][-+]?[0-9]{1,2}|[a-zA-Z]{0,2})$')";

    /** The default number of Redis nodes. */
    public static final int NODES = 3;

    /** The default number of pods that may use the set's locks. */
    public static final int PODS = 1000;
    /**
     * The allowed numbers of Redis nodes. They are odd, because an even number tolerates no more failures than one node
     * fewer.
     */
    public static final List<Integer> NODE_COUNTS = List.of(1, 3, 5, 7, 9);

    /**
     * The default Redis image, including its registry. CRI-O rejects an image name without a registry if it is
     * configured with several search registries. The API server stores the default in each new set, so changing it
     * replaces no running Redis pod.
     */
    public static final String DEFAULT_IMAGE = "docker.io/valkey/valkey:8.1-alpine";

    public static final Duration DEFAULT_MAX_LEASE = Duration.ofSeconds(60);

    /** Applies the defaults. The API server fills in most of them, but a resource that is read from a file has none. */
    public RedisNodeSetSpec {
        nodes = nodes == 0 ? NODES : nodes;
        pods = pods == 0 ? PODS : pods;
        image = image == null ? DEFAULT_IMAGE : image;
        maxLeaseDuration = maxLeaseDuration == null ? DEFAULT_MAX_LEASE : maxLeaseDuration;
        tls = tls == null ? Tls.Enabled : Tls.normalize(tls);
        imagePullSecrets = imagePullSecrets == null ? List.of() : List.copyOf(imagePullSecrets);
        resources = resources == null ? Resources.NONE : resources;
        scheduling = scheduling == null ? Scheduling.NONE : scheduling;
        podLabels = podLabels == null ? Map.of() : Map.copyOf(podLabels);
        podAnnotations = podAnnotations == null ? Map.of() : Map.copyOf(podAnnotations);
    }

    /** Whether the Redis pods get a PodDisruptionBudget. */
    public boolean wantsDisruptionBudget() {
        return !Boolean.FALSE.equals(podDisruptionBudget);
    }

    /** Creates a spec with this number of Redis nodes, and defaults for everything else. */
    public static RedisNodeSetSpec ofNodes(int nodes) {
        return ofNodes(nodes, DEFAULT_MAX_LEASE);
    }

    public static RedisNodeSetSpec ofNodes(int nodes, Duration maxLeaseDuration) {
        return new RedisNodeSetSpec(
                nodes,
                PODS,
                DEFAULT_IMAGE,
                List.of(),
                maxLeaseDuration,
                null,
                Resources.NONE,
                Tls.Enabled,
                Scheduling.NONE,
                null,
                Map.of(),
                Map.of(),
                null);
    }

    /** A reference to an image pull Secret in the node set's namespace. */
    public record PullSecret(
            @JsonPropertyDescription("The Secret's name.") @Required @Size(min = 1, max = 253)
            String name) {}

    /** Whether connections use TLS. */
    public enum Tls {
        Disabled,
        Enabled,
        /**
         * A spelling that stored node sets and their manifests have.
         *
         * @deprecated a spec reads it as {@link #Disabled}, and never returns it
         */
        @Deprecated
        Off,
        /**
         * A spelling that stored node sets and their manifests have.
         *
         * @deprecated a spec reads it as {@link #Enabled}, and never returns it
         */
        @Deprecated
        On;

        private static Tls normalize(@Nullable Tls written) {
            return written == On || written == Enabled ? Enabled : Disabled;
        }
    }

    /**
     * The persistent volume of each Redis node. Without one, a node loses its data when it restarts, and goes into
     * quarantine.
     */
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record Storage(
            @JsonPropertyDescription("The volume's size, such as 1Gi.")
            @Required
            @Size(min = 1, max = 20)
            @ValidationRule(
                    value = "self" + QUANTITY_DIGIT_LIMIT_CEL_SUFFIX + " && isQuantity(self)",
                    message = "size is an amount of bytes, such as 1Gi")
            String size,

            @JsonPropertyDescription("The volume's StorageClass. If absent, the cluster's default applies.")
            @Size(min = 1, max = 253)
            // This rule applies only on creation. The name is immutable, so an existing set with an invalid one could
            // otherwise never be edited again.
            @ValidationRule(
                    value = "oldSelf.hasValue() || self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')",
                    optionalOldSelf = true,
                    message = "write the name of a StorageClass; it has only lower-case letters, digits, '-' and '.'")
            @Nullable
            String storageClassName) {}

    /** The requests and limits of a Redis container, as Kubernetes quantities by resource name. */
    public record Resources(
            @JsonPropertyDescription("The resource requests of each Redis node.")
            @ValidationRule(
                    value = VALID_QUANTITIES_RULE,
                    message = "write amounts such as 100m for cpu and 128Mi for memory")
            Map<String, String> requests,

            @JsonPropertyDescription("The resource limits of each Redis node.")
            @ValidationRule(
                    value = VALID_QUANTITIES_RULE,
                    message = "write amounts such as 100m for cpu and 128Mi for memory")
            Map<String, String> limits) {
        private static final String VALID_QUANTITIES_RULE =
                "self.all(name, self[name]" + QUANTITY_DIGIT_LIMIT_CEL_SUFFIX + " && isQuantity(self[name]))";

        public static final Resources NONE = new Resources(Map.of(), Map.of());

        public Resources {
            requests = requests == null ? Map.of() : Map.copyOf(requests);
            limits = limits == null ? Map.of() : Map.copyOf(limits);
        }
    }

    public enum Spread {
        /** The scheduler prefers different Kubernetes nodes, and the operator moves Redis nodes that share one. */
        Preferred,
        /** A Redis pod stays Pending until it can have a Kubernetes node without another Redis pod of the set. */
        Required
    }

    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record Scheduling(
            @JsonPropertyDescription("Labels that a Kubernetes node must have, in addition to kubernetes.io/os: linux.")
            Map<String, String> nodeSelector,

            @JsonPropertyDescription("Tolerations of the Redis pods.") @Size(max = 20)
            List<Toleration> tolerations,

            @JsonPropertyDescription("Whether the Redis nodes must run on different Kubernetes nodes. Preferred: the"
                    + " scheduler tries to separate them, and the operator moves Redis nodes that share a"
                    + " Kubernetes node. Required: a Redis pod stays Pending until it can have a Kubernetes"
                    + " node of its own.")
            @Default("Preferred")
            Spread spread,

            @JsonPropertyDescription("The PriorityClass of the Redis pods. If absent, the cluster's default applies.")
            @Size(min = 1, max = 253)
            @Nullable
            String priorityClassName) {
        public static final Scheduling NONE = new Scheduling(Map.of(), List.of(), Spread.Preferred, null);

        public Scheduling {
            nodeSelector = nodeSelector == null ? Map.of() : Map.copyOf(nodeSelector);
            tolerations = tolerations == null ? List.of() : List.copyOf(tolerations);
            spread = spread == null ? Spread.Preferred : spread;
        }
    }

    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record Toleration(
            @JsonPropertyDescription("The taint's key. Every key matches if it is left out.") @Nullable
            String key,

            @JsonPropertyDescription("Equal or Exists.") @Nullable
            String operator,

            @JsonPropertyDescription("The taint's value.") @Nullable
            String value,

            @JsonPropertyDescription("NoSchedule, PreferNoSchedule or NoExecute.") @Nullable
            String effect,

            @JsonPropertyDescription("Seconds a pod stays on a Kubernetes node after a NoExecute taint is added.")
            @Nullable
            Long tolerationSeconds) {}

    /** Redis nodes that exist already, or that several clusters share. */
    @JsonInclude(JsonInclude.Include.NON_EMPTY)
    @ValidationRule(value = "has(self.endpoints) != has(self.nodes)", message = "write either endpoints or nodes")
    @ValidationRule(
            value = "has(self.nodes) == has(oldSelf.nodes)",
            message = "endpoints and nodes cannot replace each other; make a new node set")
    @ValidationRule(
            value = "!has(self.nodes) || has(self.clusters)",
            message = "external.nodes needs external.clusters; list the clusters whose pods use the locks")
    @ValidationRule(
            value = "has(self.credentialsSecret) || !" + External.OPERATOR_RUNS_ANY_NODE_CEL,
            message =
                    "a Redis node that the operator runs needs credentialsSecret; name a Secret with username and password")
    // The field tls has no default, because this rule could not tell a default from the user's choice.
    @ValidationRule(
            value = "oldSelf.hasValue() || has(self.tls) || !" + External.OPERATOR_RUNS_ANY_NODE_CEL,
            optionalOldSelf = true,
            message =
                    "a Redis node with run: true is open to other networks; set external.tls: Enabled, and add ca.crt"
                            + " and ca.key to credentialsSecret. To restore or join a set without TLS, set external.tls: Disabled")
    @ValidationRule(
            value = "(has(self.tls) && self.tls in ['Enabled', 'On'])"
                    + " == (has(oldSelf.tls) && oldSelf.tls in ['Enabled', 'On']) || !"
                    + External.OPERATOR_RUNS_ANY_NODE_CEL,
            message = "tls never changes if the operator runs a Redis node; make a new node set")
    @ValidationRule(
            value = "has(self.clusters) == has(oldSelf.clusters)",
            message = "clusters cannot be added or removed, because a shared set has other keys; make a new node set")
    @ValidationRule(
            value = "(has(self.durable) && self.durable) == (has(oldSelf.durable) && oldSelf.durable)",
            message = "durable never changes; make a new node set")
    public record External(
            @JsonPropertyDescription(
                    "The Redis nodes as host:port, without redis://. List 1, 3, 5, 7 or 9. Each must be a"
                            + " separate server. Set either endpoints or nodes.")
            @Size(min = 1, max = 9)
            @ValidationRule(value = "size(self) in [1, 3, 5, 7, 9]", message = "list 1, 3, 5, 7 or 9 endpoints")
            @ValidationRule(
                    value = "self == oldSelf",
                    message =
                            "endpoints never changes, because running sidecars stay on the old Redis nodes; make a new node set")
            @ValidationRule(
                    value = CREATE_ONLY_ENDPOINT_RULE_PREFIX + "!e.contains('://'))",
                    optionalOldSelf = true,
                    message =
                            "write an endpoint as host:port, without redis://; instead of rediss://, set external.tls to Enabled")
            @ValidationRule(
                    value = CREATE_ONLY_ENDPOINT_RULE_PREFIX + "!e.contains('@'))",
                    optionalOldSelf = true,
                    message =
                            "write an endpoint as host:port; user and password belong in the Secret that credentialsSecret names")
            @ValidationRule(
                    value = CREATE_ONLY_ENDPOINT_RULE_PREFIX + "!e.matches('[,;]'))",
                    optionalOldSelf = true,
                    message = "write one host:port in each entry of the list, without commas, semicolons and options")
            @ValidationRule(
                    value = CREATE_ONLY_ENDPOINT_RULE_PREFIX + "!e.matches('[[:space:]]'))",
                    optionalOldSelf = true,
                    message = "write one host:port in each entry of the list, without spaces and line breaks")
            @ValidationRule(
                    value = CREATE_ONLY_ENDPOINT_RULE_PREFIX + "e.matches('://|[@,;[:space:]]') || e.matches(r'^("
                            + HOST_REGEX + "):" + PORT_REGEX + "$'))",
                    optionalOldSelf = true,
                    message =
                            "write an endpoint as host:port, such as redis-a.example.com:6379 or [fd00::1]:6379, with a port from 1 to 65535 and no database")
            @ValidationRule(
                    value = CREATE_ONLY_ENDPOINT_RULE_PREFIX + "self.exists_one(other, other == e))",
                    optionalOldSelf = true,
                    message = "an endpoint is listed twice; each Redis node must be a separate server")
            List<String> endpoints,

            @JsonPropertyDescription(
                    "A Secret with the keys username, password and, for TLS, ca.crt. If the operator runs a"
                            + " Redis node with TLS, the Secret also needs ca.key.")
            @Size(min = 1, max = 253)
            @Nullable
            String credentialsSecret,

            @JsonPropertyDescription(TLS_DESCRIPTION + " Absent means Disabled. A new set must have this field if an"
                    + " operator runs one of its Redis nodes.")
            Tls tls,

            @JsonPropertyDescription(
                    "The clusters that share the locks of this set, each named by the clusterName value of"
                            + " its Helm release. Apply the same set in each cluster, with the same namespace and"
                            + " name. Do not list a witness, which is a site that only runs a Redis node. Remove a"
                            + " cluster that has been shut down permanently.")
            @Size(min = 1, max = 9)
            @ValidationRule(
                    value = "self.all(name, name.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$'))",
                    message = "a cluster's name has at most 63 lower-case letters, digits and, between them, '-'")
            @ValidationRule(
                    value = "self.all(name, self.exists_one(other, other == name))",
                    message = "a cluster is listed twice")
            List<String> clusters,

            @JsonPropertyDescription("Whether each Redis node keeps all its data through a restart. That requires"
                    + " appendonly yes, appendfsync always, and a persistent volume. A durable Redis node"
                    + " votes again at once after a restart. Holdfast can check only appendonly. A set with"
                    + " storage is always durable if all its Redis nodes are run by Holdfast's operators.")
            @Nullable
            Boolean durable,

            @JsonPropertyDescription(
                    "An alternative to endpoints: a map of 1, 3, 5, 7 or 9 Redis nodes. Each key is the"
                            + " clusterName of the cluster in which that Redis node runs. Each Redis node must be a"
                            + " separate server. If you set nodes, also set clusters.")
            @Size(min = 1, max = 9)
            @ValidationRule(value = "size(self) in [1, 3, 5, 7, 9]", message = "list 1, 3, 5, 7 or 9 Redis nodes")
            @ValidationRule(
                    value = "self.all(name, name.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$'))",
                    message =
                            "a Redis node has the name of its cluster: at most 63 lower-case letters, digits and, between them, '-'")
            @ValidationRule(
                    value = "size(self) == size(oldSelf) && self.all(name, name in oldSelf)",
                    message = "the names of Redis nodes never change; make a new node set")
            @ValidationRule(
                    value = "self.all(a, self.exists_one(b, self[a].address == self[b].address))",
                    message = "an address is listed twice; each Redis node must be a separate server")
            Map<String, NamedNode> nodes) {

        static final String OPERATOR_RUNS_ANY_NODE_CEL = "(has(self.nodes) && self.nodes.exists(n, self.nodes[n].run))";

        /**
         * The start of a CEL rule that checks each endpoint {@code e}, but only on creation. The endpoints are
         * immutable, so an existing set with an invalid one could otherwise never be edited again.
         */
        private static final String CREATE_ONLY_ENDPOINT_RULE_PREFIX = "oldSelf.hasValue() || self.all(e, ";

        /** The regular expression for a host name, an IPv4 address, or an IPv6 address with or without brackets. */
        static final String HOST_REGEX =
                "[A-Za-z0-9._-]+|\\[[A-Za-z0-9.:%_-]+\\]|[0-9A-Fa-f]*:[0-9A-Fa-f:]*:[0-9A-Fa-f.]+";

        /** The regular expression for a port from 1 to 65535. */
        static final String PORT_REGEX =
                "0*([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])";

        public External {
            endpoints = endpoints == null ? List.of() : List.copyOf(endpoints);
            tls = Tls.normalize(tls);
            clusters = clusters == null ? List.of() : List.copyOf(clusters);
            // Sort by name, so that each Redis node has the same index in all clusters.
            nodes = nodes == null ? Map.of() : Collections.unmodifiableMap(new TreeMap<>(nodes));
        }
    }
}
