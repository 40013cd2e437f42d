package dev.holdfast.operator.webhook;

import dev.holdfast.operator.webhook.InjectionDecision.PatchOperation;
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
    private final LimitRangeConstraints limitRangeConstraints;
    private final ResourceRequirements chartResources;
    private final Optional<AnnotatedAmount> requestFromAnnotation;
    private final Optional<AnnotatedAmount> limitFromAnnotation;

    private record AnnotatedAmount(SidecarAnnotation annotation, long amount) {}

    private SidecarResources(Pod pod, LimitRangeConstraints limitRangeConstraints, ResourceRequirements chartResources)
            throws PodRejectedException {
        this.pod = pod.getSpec();
        this.resource = limitRangeConstraints.resource();
        this.limitRangeConstraints = limitRangeConstraints;
        this.chartResources = chartResources;
        this.requestFromAnnotation =
                parseAnnotation(SidecarAnnotation.of(pod, resource.requestAnnotation), limitRangeConstraints);
        this.limitFromAnnotation =
                parseAnnotation(SidecarAnnotation.of(pod, resource.limitAnnotation), limitRangeConstraints);
    }

    /**
     * Returns the CPU and memory requirements for a pod's new sidecar.
     *
     * @param chartResources the chart's sidecar resources
     */
    static ResourceRequirements of(Pod pod, ResourceRequirements chartResources, List<LimitRange> ranges)
            throws PodRejectedException {
        ResourceRequirementsBuilder chosen = new ResourceRequirementsBuilder(chartResources);
        for (ComputeResource resource : ComputeResource.values()) {
            new SidecarResources(pod, LimitRangeConstraints.of(resource, ranges), chartResources)
                    .chooseRequestAndLimit(chosen);
        }
        return chosen.build();
    }

    /**
     * Returns a patch that raises the pod-level requests to cover the injected containers. Only requests that the API
     * server appears to have defaulted are raised; see {@link PodLevelResources}.
     */
    static List<PatchOperation> podLevelRequestPatch(PodSpec pod, Container sidecar, Optional<Container> wait) {
        return Stream.of(ComputeResource.values())
                .flatMap(resource -> new PodLevelResources(pod, resource)
                                .requestIncreasePatch(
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
    static ResourceRequirements forWaitContainer(PodSpec pod, ResourceRequirements sidecar, List<LimitRange> ranges) {
        ResourceRequirementsBuilder chosen = new ResourceRequirementsBuilder(sidecar);
        for (ComputeResource resource : ComputeResource.values()) {
            Optional<Long> limit = resource.limitIn(sidecar);
            long request = resource.requestIn(sidecar).orElse(0L);
            long ofApplication = pod.getContainers().stream()
                    .mapToLong(container ->
                            resource.requestIn(container.getResources()).orElse(0L))
                    .sum();
            // The Guaranteed QoS class requires equal requests and limits in all containers.
            boolean mayHaveGuaranteedQos = limit.equals(Optional.of(request)) && ofApplication > 0;
            if (ofApplication < request && !mayHaveGuaranteedQos) {
                LimitRangeConstraints limitRangeConstraints = LimitRangeConstraints.of(resource, ranges);
                long minRequest = Math.max(
                        limitRangeConstraints.min(),
                        limit.map(limitRangeConstraints::minRequestFor).orElse(0L));
                chosen.addToRequests(
                        resource.resourceName, new Quantity(resource.format(Math.max(minRequest, ofApplication))));
            }
        }
        return chosen.build();
    }

    private static Optional<AnnotatedAmount> parseAnnotation(
            Optional<SidecarAnnotation> annotation, LimitRangeConstraints limitRangeConstraints)
            throws PodRejectedException {
        if (annotation.isEmpty()) {
            return Optional.empty();
        }
        SidecarAnnotation sidecarAnnotation = annotation.get();
        ComputeResource resource = limitRangeConstraints.resource();
        String example = "; write for example " + resource.format(resource.fallbackLimit);
        long amount = resource.parse(sidecarAnnotation.value())
                .orElseThrow(() -> PodRejections.badResources(
                        sidecarAnnotation, "which is no quantity of " + resource.resourceName + example));
        if (amount > resource.maxPlausibleAmount || (amount > 0 && amount < resource.granularity)) {
            throw PodRejections.badResources(sidecarAnnotation, "so its unit is wrong or missing" + example);
        }
        if (sidecarAnnotation.key().equals(resource.limitAnnotation) && amount < resource.minLimit) {
            throw PodRejections.badResources(
                    sidecarAnnotation,
                    "but the sidecar needs at least " + resource.format(resource.minLimit) + example);
        }
        if (amount != limitRangeConstraints.clamp(amount)) {
            throw PodRejections.badResources(
                    sidecarAnnotation,
                    "but " + limitRangeConstraints.description()
                            + (amount < limitRangeConstraints.min() ? " demands at least " : " allows at most ")
                            + resource.format(limitRangeConstraints.clamp(amount))
                            + "; write that, or remove the annotation");
        }
        return Optional.of(new AnnotatedAmount(sidecarAnnotation, amount));
    }

    private void chooseRequestAndLimit(ResourceRequirementsBuilder chosen) throws PodRejectedException {
        Optional<Long> wanted = requestFromAnnotation
                .map(AnnotatedAmount::amount)
                .or(() -> resource.requestIn(chartResources)
                        .or(() -> limitFromAnnotation.map(AnnotatedAmount::amount))
                        .or(() -> limitRangeConstraints.maxRatioThousandths().map(_ -> resource.fallbackLimit))
                        .map(amount -> Math.min(
                                amount, new PodLevelResources(pod, resource).amountThatSidecarsMayStillRequest())));
        if (wanted.isEmpty()) {
            return;
        }
        long request = limitRangeConstraints.clamp(wanted.get());
        Optional<Long> limit = limitFromAnnotation.isPresent()
                ? limitFromAnnotation.map(AnnotatedAmount::amount)
                : defaultLimitForRequest(request);
        if (limit.isPresent()) {
            if (requestFromAnnotation.isPresent()) {
                requireRequestFitsLimit(requestFromAnnotation.get(), limit.get());
            } else {
                request = Math.max(Math.min(request, limit.get()), limitRangeConstraints.minRequestFor(limit.get()));
            }
            if (!limit.equals(resource.amountIn(chartResources.getLimits()))) {
                chosen.addToLimits(resource.resourceName, new Quantity(resource.format(limit.get())));
            }
        }
        if (!Optional.of(request).equals(resource.amountIn(chartResources.getRequests()))) {
            chosen.addToRequests(resource.resourceName, new Quantity(resource.format(request)));
        }
    }

    /** Returns the sidecar's limit if no annotation sets one, or empty if it needs no limit. */
    private Optional<Long> defaultLimitForRequest(long request) throws PodRejectedException {
        Optional<Long> ofChart = resource.amountIn(chartResources.getLimits());
        if (ofChart.isPresent() && limitRangeConstraints.max() < Math.min(ofChart.get(), resource.minLimit)) {
            throw PodRejections.limitRangeMaxTooLow(limitRangeConstraints, resource);
        }
        return ofChart.or(() -> limitRequiredByLimitRange(request)).map(wanted -> {
            long limit = Math.min(wanted, resource.limitIn(pod.getResources()).orElse(wanted));
            if (requestFromAnnotation.isPresent()) {
                // Lower the limit to fit the LimitRange's ratio, but never below the sidecar's minimum. If the ratio is
                // still exceeded, the rejection then tells the user to raise the request annotation.
                long maxLimit = Math.max(resource.minLimit, limitRangeConstraints.maxLimitFor(request));
                limit = Math.max(request, Math.min(limit, maxLimit));
            }
            return limitRangeConstraints.clamp(limit);
        });
    }

    /**
     * Returns a limit for the sidecar if a LimitRange requires one, and otherwise empty. If the LimitRange has a {@code
     * maxLimitRequestRatio}, the result may be lower than the LimitRange's default limit. Under that ratio, a high
     * limit would force every sidecar to request far more than it uses.
     */
    private Optional<Long> limitRequiredByLimitRange(long request) {
        if (limitRangeConstraints.defaultLimit().isEmpty()
                && limitRangeConstraints.maxRatioThousandths().isEmpty()) {
            return Optional.empty();
        }
        long limit = Math.min(
                limitRangeConstraints.defaultLimit().orElse(resource.maxPlausibleAmount),
                Math.max(resource.fallbackLimit, limitRangeConstraints.maxLimitFor(request)));
        return Optional.of(Math.max(resource.minLimit, limit));
    }

    private void requireRequestFitsLimit(AnnotatedAmount request, long limit) throws PodRejectedException {
        if (request.amount > limit) {
            throw PodRejections.badResources(
                    request.annotation,
                    "which is more than the " + resource.format(limit) + " of " + resource.limitAnnotation
                            + "; lower the one or raise the other");
        }
        if (!limitRangeConstraints.allowsRatio(request.amount, limit)) {
            throw PodRejections.badResources(
                    request.annotation,
                    "but maxLimitRequestRatio of " + limitRangeConstraints.description() + " demands at least "
                            + resource.format(limitRangeConstraints.minRequestFor(limit)) + " for a limit of "
                            + resource.format(limit)
                            + "; write that, or remove the annotation");
        }
    }

    /**
     * Returns warnings if the pod-level resources leave too little for a new sidecar, or if the sidecar lowers the
     * pod's QoS class.
     *
     * @param chartResources the sidecar resources that were configured, before they were adjusted to this pod
     * @param sidecarResources the resources that the sidecar actually gets
     */
    static List<String> warnings(
            Pod pod,
            ResourceRequirements chartResources,
            ResourceRequirements sidecarResources,
            List<LimitRange> ranges) {
        List<String> warnings = new ArrayList<>();
        for (ComputeResource resource : ComputeResource.values()) {
            long room = new PodLevelResources(pod.getSpec(), resource).amountThatSidecarsMayStillRequest();
            long usual = Math.min(
                    resource.requestIn(chartResources).orElse(0L),
                    resource.limitIn(sidecarResources).orElse(ComputeResource.UNLIMITED));
            // A LimitRange may have raised the chosen request above the pod-level headroom. The API server then rejects
            // the pod, so warn about that too.
            long wanted = Math.max(usual, resource.requestIn(sidecarResources).orElse(0L));
            if (room < wanted
                    && SidecarAnnotation.of(pod, resource.requestAnnotation).isEmpty()) {
                warnings.add("spec.resources leaves the Holdfast sidecar " + resource.format(room) + " of the "
                        + resource.format(wanted) + " of " + resource.resourceName
                        + " that it needs; raise it, or lower the containers' requests");
            }
        }
        ComputeResource memory = ComputeResource.MEMORY;
        memory.limitIn(pod.getSpec().getResources())
                .filter(limit -> limit < memory.minLimit)
                .ifPresent(limit -> warnings.add("spec.resources limits this pod to " + memory.format(limit)
                        + " of memory, but the Holdfast sidecar alone needs a limit of "
                        + memory.format(memory.minLimit) + "; raise it"));
        if (hasGuaranteedQosFromContainers(pod.getSpec()) && !mayHaveGuaranteedQos(sidecarResources, ranges)) {
            warnings.add("the Holdfast sidecar changes this pod's QoS class from Guaranteed to Burstable; set the"
                    + " annotations holdfast.dev/sidecar-{cpu,memory}-{request,limit}, with equal requests and limits");
        }
        return warnings;
    }

    /**
     * Whether the pod's containers give it the Guaranteed QoS class. False if it has pod-level resources, because then
     * only those determine the class.
     */
    private static boolean hasGuaranteedQosFromContainers(PodSpec pod) {
        return Stream.of(ComputeResource.values())
                .allMatch(resource -> resource.requestIn(pod.getResources()).isEmpty()
                        && Stream.concat(pod.getContainers().stream(), pod.getInitContainers().stream())
                                .allMatch(container -> requestEqualsLimit(resource, container.getResources())));
    }

    /**
     * Whether the sidecar can qualify for the Guaranteed QoS class. A resource that it leaves unset gets the
     * LimitRange's default after this webhook.
     */
    private static boolean mayHaveGuaranteedQos(ResourceRequirements sidecar, List<LimitRange> ranges) {
        return Stream.of(ComputeResource.values())
                .allMatch(resource -> resource.requestIn(sidecar).isEmpty()
                        ? LimitRangeConstraints.of(resource, ranges)
                                .defaultLimit()
                                .isPresent()
                        : requestEqualsLimit(resource, sidecar));
    }

    private static boolean requestEqualsLimit(ComputeResource resource, @Nullable ResourceRequirements resources) {
        Optional<Long> limit = resource.limitIn(resources);
        return limit.orElse(0L) > 0 && limit.equals(resource.requestIn(resources));
    }

    /** Returns a warning if the sidecar's CPU limit is too low to acquire this many shards without timeouts. */
    static Optional<String> shardCpuLimitWarning(Container sidecar, int shards) {
        int millicores = Math.min(4 * shards, 500);
        return Optional.ofNullable(sidecar.getResources())
                .map(resources -> resources.getLimits().get("cpu"))
                .filter(limit -> limit.getNumericalAmount().doubleValue() * 1000 < millicores)
                .map(limit -> "with its CPU limit of " + limit + ", the Holdfast sidecar acquires " + shards
                        + " shards slowly; set holdfast.dev/sidecar-cpu-limit to " + millicores + "m or more");
    }
}
