package dev.holdfast.operator.webhook;

import dev.holdfast.operator.webhook.Injection.Addition;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.LimitRange;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.Quantity;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import io.fabric8.kubernetes.api.model.ResourceRequirementsBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the sidecar's request and limit for CPU or memory. A value from a pod annotation is either used as it is or
 * causes a rejection. Other values start from the chart's settings, and are adjusted to fit the namespace's LimitRanges
 * and the pod-level resources.
 */
final class SidecarResources {
    private final PodSpec pod;
    private final ComputeResource resource;
    private final Bounds bounds;
    private final ResourceRequirements configured;
    private final Optional<Asked> askedRequest;
    private final Optional<Asked> askedLimit;

    private record Asked(Setting setting, long amount) {}

    private SidecarResources(Pod pod, Bounds bounds, ResourceRequirements configured) throws Refusal {
        this.pod = pod.getSpec();
        this.resource = bounds.resource();
        this.bounds = bounds;
        this.configured = configured;
        this.askedRequest = asked(Setting.of(pod, resource.requestAnnotation), bounds);
        this.askedLimit = asked(Setting.of(pod, resource.limitAnnotation), bounds);
    }

    /**
     * Returns the CPU and memory requirements for a pod's new sidecar.
     *
     * @param configured the chart's sidecar resources
     */
    static ResourceRequirements of(Pod pod, ResourceRequirements configured, List<LimitRange> ranges) throws Refusal {
        ResourceRequirementsBuilder chosen = new ResourceRequirementsBuilder(configured);
        for (ComputeResource resource : ComputeResource.values()) {
            new SidecarResources(pod, Bounds.of(resource, ranges), configured).choose(chosen);
        }
        return chosen.build();
    }

    /** Returns a patch that raises the pod-level requests to cover the injected containers; see {@link PodBudget}. */
    static List<Addition> growthOfPod(PodSpec pod, Container sidecar, Optional<Container> wait) {
        return Stream.of(ComputeResource.values())
                .flatMap(resource -> new PodBudget(pod, resource)
                                .growth(
                                        resource.requestIn(sidecar.getResources())
                                                .orElse(0L),
                                        wait.flatMap(it -> resource.requestIn(it.getResources()))
                                                .orElse(0L))
                                .stream())
                .toList();
    }

    /**
     * Returns the resources of the {@link WaitContainer}, which runs alongside the sidecar and before the application.
     * Where possible it requests no more than the application, so that the pod's effective request does not grow.
     */
    static ResourceRequirements forWait(PodSpec pod, ResourceRequirements sidecar, List<LimitRange> ranges) {
        ResourceRequirementsBuilder chosen = new ResourceRequirementsBuilder(sidecar);
        for (ComputeResource resource : ComputeResource.values()) {
            Optional<Long> limit = resource.limitIn(sidecar);
            long request = resource.requestIn(sidecar).orElse(0L);
            long ofApplication = pod.getContainers().stream()
                    .mapToLong(container ->
                            resource.requestIn(container.getResources()).orElse(0L))
                    .sum();
            // The Guaranteed QoS class requires equal requests and limits in all containers.
            boolean mayBeGuaranteed = limit.equals(Optional.of(request)) && ofApplication > 0;
            if (ofApplication < request && !mayBeGuaranteed) {
                Bounds bounds = Bounds.of(resource, ranges);
                long least =
                        Math.max(bounds.min(), limit.map(bounds::leastRequest).orElse(0L));
                chosen.addToRequests(resource.key, new Quantity(resource.format(Math.max(least, ofApplication))));
            }
        }
        return chosen.build();
    }

    private static Optional<Asked> asked(Optional<Setting> annotation, Bounds bounds) throws Refusal {
        if (annotation.isEmpty()) {
            return Optional.empty();
        }
        Setting setting = annotation.get();
        ComputeResource resource = bounds.resource();
        String example = "; write for example " + resource.format(resource.usualLimit);
        long amount = resource.parse(setting.text())
                .orElseThrow(() -> Refusals.badResources(setting, "which is no quantity of " + resource.key + example));
        if (amount > resource.most || (amount > 0 && amount < resource.step)) {
            throw Refusals.badResources(setting, "so its unit is wrong or missing" + example);
        }
        if (setting.key().equals(resource.limitAnnotation) && amount < resource.leastLimit) {
            throw Refusals.badResources(
                    setting, "but the sidecar needs at least " + resource.format(resource.leastLimit) + example);
        }
        if (amount != bounds.nearest(amount)) {
            throw Refusals.badResources(
                    setting,
                    "but " + bounds.source() + (amount < bounds.min() ? " demands at least " : " allows at most ")
                            + resource.format(bounds.nearest(amount)) + "; write that, or remove the annotation");
        }
        return Optional.of(new Asked(setting, amount));
    }

    private void choose(ResourceRequirementsBuilder chosen) throws Refusal {
        Optional<Long> wanted = askedRequest
                .map(Asked::amount)
                .or(() -> resource.requestIn(configured)
                        .or(() -> askedLimit.map(Asked::amount))
                        .or(() -> bounds.ratio().map(_ -> resource.usualLimit))
                        .map(amount -> Math.min(amount, new PodBudget(pod, resource).room())));
        if (wanted.isEmpty()) {
            return;
        }
        long request = bounds.nearest(wanted.get());
        Optional<Long> limit = askedLimit.isPresent() ? askedLimit.map(Asked::amount) : limitFor(request);
        if (limit.isPresent()) {
            if (askedRequest.isPresent()) {
                requireFit(askedRequest.get(), limit.get());
            } else {
                request = Math.max(Math.min(request, limit.get()), bounds.leastRequest(limit.get()));
            }
            if (!limit.equals(resource.in(configured.getLimits()))) {
                chosen.addToLimits(resource.key, new Quantity(resource.format(limit.get())));
            }
        }
        if (!Optional.of(request).equals(resource.in(configured.getRequests()))) {
            chosen.addToRequests(resource.key, new Quantity(resource.format(request)));
        }
    }

    /** Returns the sidecar's limit if no annotation sets one, or empty if it needs no limit. */
    private Optional<Long> limitFor(long request) throws Refusal {
        Optional<Long> ofChart = resource.in(configured.getLimits());
        if (ofChart.isPresent() && bounds.max() < Math.min(ofChart.get(), resource.leastLimit)) {
            throw Refusals.tooNarrow(bounds, resource);
        }
        return ofChart.or(() -> demandedLimit(request)).map(wanted -> {
            long limit = Math.min(wanted, resource.limitIn(pod.getResources()).orElse(wanted));
            if (askedRequest.isPresent()) {
                // Stay at or above the minimum limit, so that a ratio violation is reported against the request
                // annotation.
                long greatest = Math.max(resource.leastLimit, bounds.greatestLimit(request));
                limit = Math.max(request, Math.min(limit, greatest));
            }
            return bounds.nearest(limit);
        });
    }

    /**
     * Returns a limit if a LimitRange requires one. With a maximum ratio, it may be below the LimitRange's default,
     * because a generous limit would force every sidecar to request far more than it uses.
     */
    private Optional<Long> demandedLimit(long request) {
        if (bounds.defaultLimit().isEmpty() && bounds.ratio().isEmpty()) {
            return Optional.empty();
        }
        long limit = Math.min(
                bounds.defaultLimit().orElse(resource.most),
                Math.max(resource.usualLimit, bounds.greatestLimit(request)));
        return Optional.of(Math.max(resource.leastLimit, limit));
    }

    private void requireFit(Asked request, long limit) throws Refusal {
        if (request.amount > limit) {
            throw Refusals.badResources(
                    request.setting,
                    "which is more than the " + resource.format(limit) + " of " + resource.limitAnnotation
                            + "; lower the one or raise the other");
        }
        if (!bounds.allowsRatio(request.amount, limit)) {
            throw Refusals.badResources(
                    request.setting,
                    "but maxLimitRequestRatio of " + bounds.source() + " demands at least "
                            + resource.format(bounds.leastRequest(limit)) + " for a limit of " + resource.format(limit)
                            + "; write that, or remove the annotation");
        }
    }

    /**
     * Returns warnings if the pod-level resources leave too little for a new sidecar, or if the sidecar lowers the
     * pod's QoS class.
     *
     * @param configured the resources that were passed to {@link #of}
     * @param chosen the resources that it returned
     */
    static List<String> warnings(
            Pod pod, ResourceRequirements configured, ResourceRequirements chosen, List<LimitRange> ranges) {
        List<String> warnings = new ArrayList<>();
        for (ComputeResource resource : ComputeResource.values()) {
            long room = new PodBudget(pod.getSpec(), resource).room();
            long usual = Math.min(
                    resource.requestIn(configured).orElse(0L),
                    resource.limitIn(chosen).orElse(ComputeResource.ENDLESS));
            // A LimitRange may require more, in which case the API server rejects the pod.
            long wanted = Math.max(usual, resource.requestIn(chosen).orElse(0L));
            if (room < wanted && Setting.of(pod, resource.requestAnnotation).isEmpty()) {
                warnings.add("spec.resources leaves the Holdfast sidecar " + resource.format(room) + " of the "
                        + resource.format(wanted) + " of " + resource.key
                        + " that it needs; raise it, or lower the containers' requests");
            }
        }
        ComputeResource memory = ComputeResource.MEMORY;
        memory.limitIn(pod.getSpec().getResources())
                .filter(limit -> limit < memory.leastLimit)
                .ifPresent(limit -> warnings.add("spec.resources limits this pod to " + memory.format(limit)
                        + " of memory, but the Holdfast sidecar alone needs a limit of "
                        + memory.format(memory.leastLimit) + "; raise it"));
        if (isGuaranteedByContainers(pod.getSpec()) && !mayBeGuaranteed(chosen, ranges)) {
            warnings.add("the Holdfast sidecar changes this pod's QoS class from Guaranteed to Burstable; set the"
                    + " annotations holdfast.dev/sidecar-{cpu,memory}-{request,limit}, with equal requests and limits");
        }
        return warnings;
    }

    /**
     * Whether the pod's containers give it the Guaranteed QoS class. False if it has pod-level resources, because then
     * only those determine the class.
     */
    private static boolean isGuaranteedByContainers(PodSpec pod) {
        return Stream.of(ComputeResource.values())
                .allMatch(resource -> resource.requestIn(pod.getResources()).isEmpty()
                        && Stream.concat(pod.getContainers().stream(), pod.getInitContainers().stream())
                                .allMatch(container -> requestsItsLimit(resource, container.getResources())));
    }

    /**
     * Whether the sidecar can qualify for the Guaranteed QoS class. A resource that it leaves unset gets the
     * LimitRange's default after this webhook.
     */
    private static boolean mayBeGuaranteed(ResourceRequirements sidecar, List<LimitRange> ranges) {
        return Stream.of(ComputeResource.values())
                .allMatch(resource -> resource.requestIn(sidecar).isEmpty()
                        ? Bounds.of(resource, ranges).defaultLimit().isPresent()
                        : requestsItsLimit(resource, sidecar));
    }

    private static boolean requestsItsLimit(ComputeResource resource, @Nullable ResourceRequirements resources) {
        Optional<Long> limit = resource.limitIn(resources);
        return limit.orElse(0L) > 0 && limit.equals(resource.requestIn(resources));
    }

    /** Returns a warning if the sidecar's CPU limit is too low to acquire this many shards without timeouts. */
    static Optional<String> warningFor(Container sidecar, int shards) {
        int millicores = Math.min(4 * shards, 500);
        return Optional.ofNullable(sidecar.getResources())
                .map(resources -> resources.getLimits().get("cpu"))
                .filter(limit -> limit.getNumericalAmount().doubleValue() * 1000 < millicores)
                .map(limit -> "with its CPU limit of " + limit + ", the Holdfast sidecar acquires " + shards
                        + " shards slowly; set holdfast.dev/sidecar-cpu-limit to " + millicores + "m or more");
    }
}
