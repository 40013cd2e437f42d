package dev.holdfast.crds;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyDescription;
import dev.holdfast.contract.DurationText;
import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.LockMode;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Preference;
import io.fabric8.crd.generator.annotation.SchemaFrom;
import io.fabric8.generator.annotation.Default;
import io.fabric8.generator.annotation.Max;
import io.fabric8.generator.annotation.Min;
import io.fabric8.generator.annotation.Required;
import io.fabric8.generator.annotation.Size;
import io.fabric8.generator.annotation.ValidationRule;
import io.fabric8.kubernetes.api.model.IntOrString;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The desired behavior of a lock, and how its holder is exposed in Kubernetes. */
@JsonInclude(JsonInclude.Include.NON_NULL)
@ValidationRule(
        value = "self.mode == 'Leader' || !has(self.exposure) || (self.exposure.readinessGate != 'Holder' &&"
                + " !has(self.exposure.service))",
        message = "exposure is only for locks of mode Leader; in the other modes all pods work, so use an"
                + " ordinary Service and a readiness probe")
@ValidationRule(
        value = "has(self.nodeSet) == has(oldSelf.nodeSet)",
        message = "nodeSet cannot be added or removed, because running pods keep voting on the old Redis nodes;"
                + " to move the lock, delete it and apply it again")
@ValidationRule(
        value = "!has(self.appHealth) || self.mode == 'Leader'",
        message = "appHealth is only for locks of mode Leader; against work that hangs, set maxHold in"
                + " mode Mutex, and give each round a timeout in mode Shards")
@ValidationRule(
        value = "!has(self.suspend) || !self.suspend || self.mode != 'Mutex'",
        message =
                "suspend is only for locks of mode Leader or Shards; remove it, and stop the callers of this lock instead")
@ValidationRule(
        value = "has(self.shards) || !has(self.mode) || self.mode != 'Shards'",
        message = "mode Shards needs shards; take 4 times as many shards as you have pods, such as shards: 16")
@ValidationRule(
        value = "self.mode == 'Shards' || !has(self.shards)",
        message = "shards is only for locks of mode Shards; set mode: Shards in a new lock, or remove it")
@ValidationRule(
        value = "!has(self.shards) || self.holders == 1",
        message = "each shard has one holder; remove holders, and raise shards to let more pods work")
@ValidationRule(
        value = "self.mode != 'Shards' || !has(self.maxHold)",
        message = "maxHold is not for locks of mode Shards, whose shards move with their pods; against"
                + " work that hangs, give each round a timeout")
@ValidationRule(
        value = "!has(self.prefer) || size(self.prefer) == 0 || (self.mode == 'Leader' && self.holders == 1)",
        message = "prefer is only for locks of mode Leader with one holder; remove it, and name the lock"
                + " only in the pods that should hold it")
@ValidationRule(
        value = "!has(self.maxLeaseDuration) || self.mode == 'Mutex'",
        message = "maxLeaseDuration is only for locks of mode Mutex, whose callers choose their leases;"
                + " set leaseDuration instead")
@ValidationRule(
        value =
                "!has(self.maxLeaseDuration) || !has(self.leaseDuration) || [self.maxLeaseDuration, self.leaseDuration].exists(text,"
                        + " !text.matches('" + DurationText.RESOURCE_PATTERN
                        + "')) || duration(self.maxLeaseDuration) >= duration(self.leaseDuration)",
        message = "maxLeaseDuration is below leaseDuration, which is 10s by default; raise it, or lower leaseDuration")
@ValidationRule(
        value = "!has(self.keepIdleHolder) || !self.keepIdleHolder || self.mode == 'Leader'",
        message = "keepIdleHolder is only for locks of mode Leader; remove it, because only pods that ask"
                + " get keys or shards")
@ValidationRule(
        value = "!has(self.handOverTimeout) || self.mode == 'Leader'",
        message = "handOverTimeout is only for locks of mode Leader; use shardHandOverTimeout in mode"
                + " Shards, or set maxHold to limit how long a caller keeps a key")
@ValidationRule(
        value = "!has(self.shardHandOverTimeout) || self.mode == 'Shards'",
        message = "shardHandOverTimeout is only for locks of mode Shards; use handOverTimeout in mode"
                + " Leader, or set maxHold to limit how long a caller keeps a key")
public record DistributedLockSpec(
        @JsonPropertyDescription(
                "Leader: the sidecars campaign for the lock, and one pod holds it. Mutex: applications acquire keys of"
                        + " the lock on demand. Shards: the pods divide the lock's shards among them.")
        @Default("Leader")
        @ValidationRule(value = "self == oldSelf", message = "mode never changes; make a new lock")
        Mode mode,

        @JsonPropertyDescription(
                "How many pods may hold the lock at once. In mode Mutex, how many callers may hold each key at once."
                        + " Each holder has a slot with its own lease and fencing tokens. If you lower the number, the"
                        + " surplus holders hand over when the change has reached their sidecars, which the condition SettingsApplied shows.")
        @Default("1")
        @Min(1)
        @Max(MAX_HOLDERS)
        int holders,

        @JsonPropertyDescription(
                "The name of the RedisNodeSet whose Redis nodes vote on the lock. The set must be in the"
                        + " lock's namespace. Leave it out to use the cluster's Redis. It never changes. To move the"
                        + " lock to another set, delete the lock and apply it again.")
        @Size(min = 1, max = 40)
        @ValidationRule(
                value = "self == oldSelf",
                message = "nodeSet never changes, because running pods keep voting on the old Redis nodes;"
                        + " to move the lock, delete it and apply it again")
        @ValidationRule(
                value = "self != '" + PodContract.CLUSTER_NODE_SET + "'",
                message =
                        "leave nodeSet out to use the cluster's Redis; it names a RedisNodeSet of the lock's own namespace")
        // This rule applies only on creation. The name is immutable, so an existing lock with an invalid one could
        // otherwise never be edited again.
        @ValidationRule(
                value = "oldSelf.hasValue() || " + DNS_LABEL_RULE,
                optionalOldSelf = true,
                message =
                        "write the name of a RedisNodeSet, without a namespace; it has only lower-case letters, digits and '-'")
        @Nullable
        String nodeSet,

        @JsonPropertyDescription(
                "How long the lock stays held without a renewal, for example after its holder has crashed."
                        + " From 1s to 10m, and at most maxLeaseDuration of the node set. A holder renews its lease"
                        + " three times within this duration.")
        @SchemaFrom(type = String.class)
        @DurationField
        @ValidationRule(
                value = "duration(self) >= duration('1s') && duration(self) <= duration('10m')",
                message = "leaseDuration must be from 1s to 10m")
        Duration leaseDuration,

        @JsonPropertyDescription(
                "An extra wait before the next holder gets the lock, so that the previous holder's last"
                        + " queries can finish. It applies if the previous holder crashed, became unhealthy, or"
                        + " exited with its terminating pod before its validity had expired.")
        @SchemaFrom(type = String.class)
        @DurationField
        @ValidationRule(value = "duration(self) <= duration('10m')", message = "lockDelay must be at most 10m")
        Duration lockDelay,

        @JsonPropertyDescription(
                "The longest time for which a holder keeps the lock. In mode Leader, the holder hands over"
                        + " after this time. In mode Mutex, the sidecar releases a key after this time.")
        @SchemaFrom(type = String.class)
        @DurationField
        @ValidationRule(
                value = "duration(self) >= duration('1s')",
                message = "maxHold must be at least 1s; leave it out for no limit")
        @Nullable
        Duration maxHold,

        @JsonPropertyDescription("How Kubernetes shows which pod holds the lock. Only for mode Leader.")
        Exposure exposure,

        @JsonPropertyDescription(
                "A health check of the application. A pod tries to get the lock only after the check has"
                        + " succeeded, and hands over when the check fails. A pod with holdfast.dev/start: WhenHeld"
                        + " tries to get the lock without waiting for the check, because its application starts only"
                        + " after that. If such a pod's application refuses the check's connection, failures are"
                        + " ignored until the check next succeeds. Only for mode Leader.")
        @Nullable
        AppHealth appHealth,

        @JsonPropertyDescription(
                "Pauses the lock: its holders hand over, and no pod acquires it until you remove this field. The"
                        + " condition Suspended is True when it is certain that no pod holds the lock."
                        + " Not for mode Mutex.")
        @Nullable
        Boolean suspend,

        @JsonPropertyDescription(
                "How many shards the pods divide among them. Choose about four for each pod. If you change"
                        + " the number, the lock pauses until the current work on all shards has finished. No pod"
                        + " restarts. Required in mode Shards, and not allowed in other modes.")
        @Min(2)
        @Max(LockFile.MAX_SHARDS)
        @Nullable
        Integer shards,

        @JsonPropertyDescription(
                "Which pods should hold the lock, as sets of pod labels in order of preference. A pod's"
                        + " rank is the first entry whose labels it all has. Pods that match no entry come last, but"
                        + " can still hold the lock. The lock moves to a pod with a better rank once that pod has"
                        + " been ready for 5 minutes. Only for mode Leader with one holder.")
        @Size(max = Preference.MAX_ENTRIES)
        @ValidationRule(
                value = "self.all(labels, size(labels) > 0)",
                message = "each entry of prefer needs a label, such as size: large")
        @ValidationRule(
                value = "self.all(labels, labels.all(name, name.matches('^([a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?/)?"
                        + LABEL_SEGMENT_REGEX + "$')))",
                message = "no pod can have a label of this name; write each label as name: value, such as"
                        + " topology.kubernetes.io/zone: eu-west-1a")
        @ValidationRule(
                value = "self.all(labels, labels.all(name, labels[name].matches('^(" + LABEL_SEGMENT_REGEX + ")?$')))",
                message = "a label's value has at most 63 letters, digits and, between them, '-', '_' and '.'; write an"
                        + " entry for each value, without wildcards")
        @Nullable
        List<Map<String, String>> prefer,

        @JsonPropertyDescription("The longest lease that a caller gets for a key. The default is leaseDuration. If"
                + " most nodes of the cluster's Redis restart empty, all locks of the namespace"
                + " are unavailable for this long. So set it no higher than your callers need. Only for mode"
                + " Mutex.")
        @SchemaFrom(type = String.class)
        @DurationField
        @ValidationRule(value = "duration(self) <= duration('10m')", message = "maxLeaseDuration must be at most 10m")
        @Nullable
        Duration maxLeaseDuration,

        @JsonPropertyDescription(
                "Set true to disable two automatic hand-overs. In a lock without exposure, a holder whose"
                        + " application has never requested the lock hands over to a pod that is waiting for it. In a"
                        + " lock with exposure, a holder that is not ready hands over to a ready pod. Disable them if"
                        + " your pods work without requesting the lock, for example because you route traffic by the"
                        + " holder's label. Only for mode Leader.")
        @Nullable
        Boolean keepIdleHolder,

        @JsonPropertyDescription(
                "Limits how long a hand-over or a pause waits for work that is still stopping, from 10s to 24h."
                        + " The work then loses the lock, and its process exits. By default there is no limit, except"
                        + " 30s for a pod that is unready or unreachable, and the pod's termination grace period under"
                        + " holdfast-run. Only for mode Leader, and for applications with a client library or"
                        + " holdfast-run.")
        @SchemaFrom(type = String.class)
        @DurationField
        @ValidationRule(
                value = "duration(self) >= duration('10s') && duration(self) <= duration('24h')",
                message = "handOverTimeout must be from 10s to 24h; leave it out to wait for the work")
        @Nullable
        Duration handOverTimeout,

        // This is a separate field because it limits something else: one round of one shard, not the stopping of a
        // leader. Stored locks have it, and the chart recognizes a supported CRD by it.
        @JsonPropertyDescription(
                "Limits how long the hand-over of a shard, or a pause, waits for the shard's current round,"
                        + " which is one call of your work function. From 10s to 24h. The round then loses the shard,"
                        + " and its process exits. By default there is no limit. Only for mode Shards, and for"
                        + " applications with a client library.")
        @SchemaFrom(type = String.class)
        @DurationField
        @ValidationRule(
                value = "duration(self) >= duration('10s') && duration(self) <= duration('24h')",
                message = "shardHandOverTimeout must be from 10s to 24h; leave it out to wait for the work")
        @Nullable
        Duration shardHandOverTimeout) {

    private static final String DNS_LABEL_RULE = "self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')";

    /** The regular expression for a label's value, or for its name after the prefix. */
    private static final String LABEL_SEGMENT_REGEX = "[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?";

    public static final Duration DEFAULT_LEASE = Duration.ofSeconds(10);

    /** The minimum {@code leaseDuration}. */
    public static final Duration MIN_LEASE = Duration.ofSeconds(1);

    /** The maximum {@code leaseDuration}. */
    public static final Duration MAX_LEASE = Duration.ofMinutes(10);

    /** The maximum value of {@code holders}. */
    public static final int MAX_HOLDERS = 50;

    /** Applies the defaults. The API server fills in most of them, but a resource that is read from a file has none. */
    public DistributedLockSpec {
        mode = mode == null ? Mode.Leader : mode;
        holders = holders == 0 ? 1 : holders;
        leaseDuration = leaseDuration == null ? DEFAULT_LEASE : leaseDuration;
        lockDelay = lockDelay == null ? Duration.ZERO : lockDelay;
        exposure = exposure == null ? Exposure.NONE : exposure;
        prefer = prefer == null ? null : List.copyOf(prefer);
    }

    /** Whether {@code suspend} is true, so that the lock must be paused. */
    public boolean suspends() {
        return Boolean.TRUE.equals(suspend);
    }

    /** Returns the entries of {@code prefer}, or an empty list if it is not set. */
    public List<Map<String, String>> preferred() {
        return prefer == null ? List.of() : prefer;
    }

    /**
     * Returns the event that ends a pod's idle phase. An idle pod cannot do the leader's work yet, so if it holds the
     * lock, it hands the lock over to a pod that can. The result is:
     *
     * <ul>
     *   <li>empty if the mode is not Leader, or {@code keepIdleHolder} is true;
     *   <li>{@code Ready}, the pod becoming ready, if the lock has an {@code exposure};
     *   <li>otherwise {@code Asked}, the application's first request for the lock.
     * </ul>
     */
    public Optional<LockFile.IdleUntil> idleUntil() {
        return mode != Mode.Leader || Boolean.TRUE.equals(keepIdleHolder)
                ? Optional.empty()
                : Optional.of(exposure.equals(Exposure.NONE) ? LockFile.IdleUntil.Asked : LockFile.IdleUntil.Ready);
    }

    /** Returns the longest lease that a caller may ask for. Empty unless the mode is Mutex. */
    public Optional<Duration> leaseLimit() {
        return Optional.ofNullable(maxLeaseDuration == null && mode == Mode.Mutex ? leaseDuration : maxLeaseDuration);
    }

    /** Builds the lock file, which is the configuration that the lock's sidecars read. */
    public LockFile file(String lock, String namespace, LockFile.Nodes nodes) {
        return new LockFile(
                lock,
                namespace,
                LockMode.valueOf(mode.name()),
                holders,
                leaseDuration,
                lockDelay,
                Optional.ofNullable(maxHold),
                Optional.ofNullable(appHealth)
                        .map(health -> new LockFile.AppHealth(
                                health.httpGet.path,
                                health.httpGet.port,
                                Duration.ofSeconds(health.periodSeconds),
                                health.failureThreshold,
                                Objects.requireNonNullElse(
                                        health.startupTimeout, LockFile.AppHealth.DEFAULT_STARTUP_TIMEOUT))),
                nodes,
                suspends(),
                shards == null ? 0 : shards,
                preferred(),
                0,
                leaseLimit().map(longest -> new LockFile.LeaseLimit(longest, false)),
                idleUntil(),
                Optional.ofNullable(handOverTimeout).or(() -> Optional.ofNullable(shardHandOverTimeout)));
    }

    public enum Mode {
        /** Every sidecar of the lock campaigns. One pod holds the lock, or as many as {@code holders} allows. */
        Leader,
        /** Applications acquire keys of the lock on demand. */
        Mutex,
        /** The lock's shards are divided among the pods whose applications request them. */
        Shards
    }

    public enum ReadinessGate {
        /** Pods get no readiness gate. */
        Disabled,
        /** Only the holder's pod is Ready. */
        Holder,
        /**
         * A spelling that stored locks and their manifests have.
         *
         * @deprecated {@link Exposure} reads it as {@link #Disabled}, so no spec returns it
         */
        @Deprecated
        Off
    }

    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record Exposure(
            @JsonPropertyDescription(
                    "Holder: pods get a readiness gate, and only holders are Ready. Disabled: pods get no"
                            + " readiness gate.")
            @Default("Disabled")
            ReadinessGate readinessGate,

            @JsonPropertyDescription("A Service whose only endpoints are holders.") @Nullable
            HolderService service) {
        public static final Exposure NONE = new Exposure(ReadinessGate.Disabled, null);

        public Exposure {
            readinessGate = readinessGate == null || readinessGate == ReadinessGate.Off
                    ? ReadinessGate.Disabled
                    : readinessGate;
        }
    }

    /** A Service whose only endpoints are the lock's holders. By default, it has the lock's name. */
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record HolderService(
            @JsonPropertyDescription("The Service's name. The default is the lock's name.")
            @ValidationRule(
                    value = "self.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')",
                    message = "use lower-case letters, digits and '-'; begin with a letter, and do not end with '-'")
            @Size(max = 63)
            @Nullable
            String name,

            @JsonPropertyDescription("The Service's ports.")
            @Required
            @Size(min = 1, max = 20)
            @ValidationRule(
                    value = "size(self) == 1 || self.all(port, has(port.name))",
                    message = "each port needs a name if there are several")
            List<Port> ports) {
        public HolderService {
            ports = ports == null ? List.of() : List.copyOf(ports);
        }
    }

    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record Port(
            @JsonPropertyDescription("The port's name. Required if there are several ports.")
            @ValidationRule(value = DNS_LABEL_RULE, message = "use lower-case letters, digits and, between them, '-'")
            @Size(max = 63)
            @Nullable
            String name,

            @JsonPropertyDescription("The Service's port.") @Required @Min(1) @Max(65535)
            int port,

            @JsonPropertyDescription("The container's port or its name. The default is the Service's port.") @Nullable
            IntOrString targetPort) {}

    /** An HTTP health check of the application. While it fails, the pod resigns and does not campaign. */
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record AppHealth(
            @JsonPropertyDescription(
                    "The HTTP request of the check. A healthy application responds with a status from 200" + " to 399.")
            @Required
            HttpGet httpGet,

            @JsonPropertyDescription("Seconds from one request to the next.") @Default("5") @Min(1) @Max(3600)
            int periodSeconds,

            @JsonPropertyDescription("How many failures in a row make the application unhealthy.")
            @Default("3")
            @Min(1)
            @Max(100)
            int failureThreshold,

            @JsonPropertyDescription(
                    "How long a program that holdfast-run has started may take to pass the check for the"
                            + " first time. Failures are ignored until the program has passed the check or this time"
                            + " is over. The default is 1m.")
            @SchemaFrom(type = String.class)
            @DurationField
            @ValidationRule(
                    value = "duration(self) >= duration('1s')",
                    message = "startupTimeout must be at least 1s; leave it out for 1m")
            @Nullable
            Duration startupTimeout) {
        public static final int DEFAULT_PERIOD_SECONDS = 5;
        public static final int DEFAULT_FAILURE_THRESHOLD = 3;

        /** Applies the defaults. An absent number is deserialized as 0, so 0 selects the default. */
        public AppHealth {
            periodSeconds = periodSeconds == 0 ? DEFAULT_PERIOD_SECONDS : periodSeconds;
            failureThreshold = failureThreshold == 0 ? DEFAULT_FAILURE_THRESHOLD : failureThreshold;
        }
    }

    public record HttpGet(
            @JsonPropertyDescription("The path, such as /healthz.")
            @Required
            @ValidationRule(
                    value = "self.matches('^/.*$')",
                    message = "write only the path, in one line and with its first slash, such as /healthz")
            @Size(max = 1024)
            String path,

            @JsonPropertyDescription("The application's port on 127.0.0.1.") @Required @Min(1) @Max(65535)
            int port) {}
}
