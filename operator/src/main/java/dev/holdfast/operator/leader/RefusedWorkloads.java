package dev.holdfast.operator.leader;

import dev.holdfast.contract.PodContract;
import dev.holdfast.operator.api.ManagedResources;
import dev.holdfast.operator.leader.Faults.FaultyResource;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.api.model.EventList;
import io.fabric8.kubernetes.api.model.GenericKubernetesResource;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.ListOptionsBuilder;
import io.fabric8.kubernetes.api.model.ObjectReference;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.dsl.base.ResourceDefinitionContext;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the workloads with locks whose new pods the API server rejects, as {@code kubectl holdfast check} does. A quota
 * or an admission policy rejects a pod without notifying the operator, so only the workload's {@code FailedCreate}
 * Event shows it. An Event outlives its cause by an hour, so each one is verified against the workload's current state.
 *
 * <p>One thread polls, and any thread may read the result.
 */
public final class RefusedWorkloads {

    static final Duration POLL_INTERVAL = Duration.ofSeconds(30);

    /**
     * The next poll is delayed by this multiple of the last poll's duration. The API server reads all Events from etcd
     * to filter them, which is expensive in a large cluster.
     */
    private static final int POLL_DELAY_AS_MULTIPLE_OF_POLL_DURATION = 50;

    private static final Duration MAX_BACKOFF = Duration.ofMinutes(4);

    /** Maximum number of workloads that one poll collects, which limits its memory and its requests. */
    private static final int MAX_WORKLOADS = 2000;

    private static final Map<String, String> API_GROUP_BY_KIND =
            Map.of("ReplicaSet", "apps", "StatefulSet", "apps", "DaemonSet", "apps", "Job", "batch");

    /**
     * Validates a workload's name, because users can write any text into an Event, and the name becomes part of a URL.
     */
    private static final Pattern VALID_NAME_PATTERN = Pattern.compile("[a-z0-9][a-z0-9.-]{0,252}");

    /**
     * Matches the message of a rejection by Holdfast's webhook or admission policies. Such a rejection counts even if
     * the workload names no locks, because the webhook and the policies also reject pods with a misspelled Holdfast
     * label.
     */
    private static final Pattern REJECTED_BY_HOLDFAST_PATTERN =
            Pattern.compile("webhook \"[\\w.-]*holdfast\\.dev\"|ValidatingAdmissionPolicy 'holdfast-");

    /** The fields that are kept of a {@code FailedCreate} Event. Kind, name and uid identify the workload. */
    private record FailedCreateEvent(
            String namespace,
            String kind,
            String name,
            String uid,
            String lastTimestamp,
            boolean isRefusedByHoldfast) {}

    private final KubernetesClient client;
    private final Set<String> namespaces;
    private final Supplier<Stream<Pod>> cachedPods;
    private final LongSupplier nanoClock;
    private long nextPollNanos;
    private volatile List<FaultyResource> lastRefusedWorkloads = List.of();

    /**
     * @param namespaces the namespaces to poll; empty for all
     */
    public RefusedWorkloads(
            KubernetesClient client, Set<String> namespaces, Supplier<Stream<Pod>> cachedPods, LongSupplier nanoClock) {
        this.client = client;
        this.namespaces = namespaces;
        this.cachedPods = cachedPods;
        this.nanoClock = nanoClock;
        this.nextPollNanos = nanoClock.getAsLong();
    }

    /**
     * Returns the workloads that the last successful poll found, named like {@code Deployment/reports}. A failed poll
     * changes nothing, because an empty result would restart the alert's waiting time.
     */
    public Stream<FaultyResource> list() {
        return lastRefusedWorkloads.stream();
    }

    /**
     * Refreshes the list of workloads, unless the backoff after the last poll is still running. Blocks on API requests.
     */
    public void poll() {
        long start = nanoClock.getAsLong();
        if (start - nextPollNanos < 0) {
            return;
        }
        try {
            lastRefusedWorkloads = listLatestRefusalsByWorkloadUid().values().stream()
                    .flatMap(refusal -> workloadIfStillRefused(refusal).stream())
                    .toList();
        } finally {
            long end = nanoClock.getAsLong();
            nextPollNanos =
                    end + Math.min((end - start) * POLL_DELAY_AS_MULTIPLE_OF_POLL_DURATION, MAX_BACKOFF.toNanos());
        }
    }

    /** Returns the latest {@code FailedCreate} Event of each workload, by the workload's uid. */
    private Map<String, FailedCreateEvent> listLatestRefusalsByWorkloadUid() {
        Map<String, FailedCreateEvent> last = new HashMap<>();
        if (namespaces.isEmpty()) {
            collectRefusals(null, last);
        }
        for (String namespace : namespaces) {
            try {
                collectRefusals(namespace, last);
            } catch (KubernetesClientException e) {
                // Tolerate 403: deleting a namespace also deletes the operator's permissions in it.
                throwUnlessForbidden(e);
            }
        }
        return last;
    }

    private void collectRefusals(@Nullable String namespace, Map<String, FailedCreateEvent> latestByWorkloadUid) {
        var events = client.v1().events();
        var failures = (namespace == null ? events.inAnyNamespace() : events.inNamespace(namespace))
                .withField("reason", "FailedCreate");
        String next = null;
        do {
            EventList page = failures.list(new ListOptionsBuilder()
                    .withLimit(ManagedResources.LIST_PAGE_SIZE)
                    .withContinue(next)
                    .build());
            page.getItems().stream()
                    .flatMap(event -> parse(event).stream())
                    .forEach(it -> latestByWorkloadUid.merge(
                            it.uid, it, (a, b) -> a.lastTimestamp.compareTo(b.lastTimestamp) > 0 ? a : b));
            next = page.getMetadata().getContinue();
        } while (next != null && !next.isEmpty() && latestByWorkloadUid.size() < MAX_WORKLOADS);
    }

    private static Optional<FailedCreateEvent> parse(Event event) {
        ObjectReference involved = event.getInvolvedObject();
        if (involved == null
                || involved.getUid() == null
                || event.getLastTimestamp() == null
                || !API_GROUP_BY_KIND.containsKey(Objects.toString(involved.getKind(), ""))
                || !VALID_NAME_PATTERN
                        .matcher(Objects.toString(involved.getName(), ""))
                        .matches()) {
            return Optional.empty();
        }
        return Optional.of(new FailedCreateEvent(
                event.getMetadata().getNamespace(),
                involved.getKind(),
                involved.getName(),
                involved.getUid(),
                event.getLastTimestamp(),
                REJECTED_BY_HOLDFAST_PATTERN
                        .matcher(Objects.toString(event.getMessage(), ""))
                        .find()));
    }

    /** Returns the Event's workload if it uses Holdfast and still lacks the pod that was rejected. */
    private Optional<FaultyResource> workloadIfStillRefused(FailedCreateEvent refusal) {
        return readWorkload(refusal)
                .filter(it -> it.getMetadata().getUid().equals(refusal.uid) && !it.isMarkedForDeletion())
                .filter(it -> refusal.isRefusedByHoldfast || hasLocksAnnotation(it))
                .filter(it -> lacksPods(refusal.kind, it) && !hasPodCreatedAfterRefusal(refusal))
                .map(it -> new FaultyResource(refusal.namespace, displayName(refusal, it)));
    }

    private Optional<GenericKubernetesResource> readWorkload(FailedCreateEvent refusal) {
        ResourceDefinitionContext type = new ResourceDefinitionContext.Builder()
                .withGroup(API_GROUP_BY_KIND.get(refusal.kind))
                .withVersion("v1")
                .withKind(refusal.kind)
                .withPlural(refusal.kind.toLowerCase(Locale.ROOT) + 's')
                .withNamespaced(true)
                .build();
        try {
            return Optional.ofNullable(client.genericKubernetesResources(type)
                    .inNamespace(refusal.namespace)
                    .withName(refusal.name)
                    .get());
        } catch (KubernetesClientException e) {
            // Tolerate 403: an administrator may have narrowed the role, and that must not block other workloads.
            throwUnlessForbidden(e);
            return Optional.empty();
        }
    }

    private static void throwUnlessForbidden(KubernetesClientException e) {
        if (e.getCode() != HttpURLConnection.HTTP_FORBIDDEN) {
            throw e;
        }
    }

    private static boolean hasLocksAnnotation(GenericKubernetesResource workload) {
        return workload.get("spec", "template", "metadata", "annotations", PodContract.LOCKS_ANNOTATION) != null;
    }

    /** Whether the workload has fewer pods than it wants, so that its controller still tries to create some. */
    private static boolean lacksPods(String kind, GenericKubernetesResource workload) {
        return switch (kind) {
            case "Job" -> longField(workload, "status", "active") == 0 && !isFinishedOrSuspended(workload);
            case "DaemonSet" ->
                longField(workload, "status", "currentNumberScheduled")
                        < longField(workload, "status", "desiredNumberScheduled");
            default -> longField(workload, "status", "replicas") < longField(workload, "spec", "replicas");
        };
    }

    /** Whether a Job has finished or is suspended. Any condition with status True means one of the two. */
    private static boolean isFinishedOrSuspended(GenericKubernetesResource job) {
        List<Map<String, Object>> conditions = job.get("status", "conditions");
        return conditions != null && conditions.stream().anyMatch(it -> "True".equals(it.get("status")));
    }

    private static long longField(GenericKubernetesResource workload, String section, String field) {
        Object value = workload.get(section, field);
        return value instanceof Number number ? number.longValue() : 0;
    }

    /**
     * Whether a pod of the workload was created after the rejection. If so, the workload lacks pods for another reason,
     * such as a rollout.
     */
    private boolean hasPodCreatedAfterRefusal(FailedCreateEvent refusal) {
        return cachedPods
                .get()
                .anyMatch(pod -> pod.hasOwnerReferenceFor(refusal.uid)
                        && pod.getMetadata().getCreationTimestamp().compareTo(refusal.lastTimestamp) > 0);
    }

    /**
     * Returns {@code Kind/name} of the workload's controller, if it has one, or else of the workload. The name of a
     * Deployment or CronJob is stable, unlike those of its ReplicaSets or Jobs.
     */
    private static String displayName(FailedCreateEvent refusal, HasMetadata workload) {
        return workload.getMetadata().getOwnerReferences().stream()
                .filter(owner -> Boolean.TRUE.equals(owner.getController()))
                .map(owner -> owner.getKind() + '/' + owner.getName())
                .findAny()
                .orElse(refusal.kind + '/' + refusal.name);
    }
}
