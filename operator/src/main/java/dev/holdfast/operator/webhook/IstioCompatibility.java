package dev.holdfast.operator.webhook;

import dev.holdfast.operator.webhook.InjectionDecision.PatchOperation;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Probe;
import io.fabric8.kubernetes.api.model.ProbeBuilder;
import java.util.Map;
import java.util.Optional;

/**
 * Makes an injected pod compatible with Istio, whose webhook runs after this one. Istio redirects all HTTP probes
 * through its proxy. A classic (non-native) proxy starts only after the Holdfast sidecar's startup probe has passed, so
 * the pod would deadlock.
 */
final class IstioCompatibility {
    private static final String NATIVE_SIDECAR_ANNOTATION = "sidecar.istio.io/nativeSidecar";
    private static final String REWRITE_PROBES_ANNOTATION = "sidecar.istio.io/rewriteAppHTTPProbers";

    private IstioCompatibility() {}

    /**
     * Returns a patch that makes Istio inject its proxy as a native sidecar, which starts before Holdfast's. Empty if
     * that is not needed, or if the pod sets the annotation itself.
     */
    static Optional<PatchOperation> nativeSidecarPatch(Pod pod, Container sidecar) {
        return needsProxyToStartBeforeSidecar(pod, sidecar) && !annotations(pod).containsKey(NATIVE_SIDECAR_ANNOTATION)
                ? Optional.of(PatchOperation.ofAnnotation(NATIVE_SIDECAR_ANNOTATION, "true"))
                : Optional.empty();
    }

    static Optional<String> nonNativeProxyWarning(Pod pod, Container sidecar) {
        return needsProxyToStartBeforeSidecar(pod, sidecar)
                        && "false".equals(annotations(pod).get(NATIVE_SIDECAR_ANNOTATION))
                ? Optional.of("with Istio's classic proxy, this pod never starts; remove " + NATIVE_SIDECAR_ANNOTATION
                        + ", or set " + REWRITE_PROBES_ANNOTATION + " to \"false\"")
                : Optional.empty();
    }

    private static boolean needsProxyToStartBeforeSidecar(Pod pod, Container sidecar) {
        return sidecar.getStartupProbe() != null
                && !"false".equals(annotations(pod).get(REWRITE_PROBES_ANNOTATION));
    }

    /** Whether the container's liveness probe is the given probe after Istio has rewritten it. */
    static boolean isRewrittenProbe(Probe probe, Container container) {
        Probe found = container.getLivenessProbe();
        return found.getHttpGet() != null
                && ("/app-health/" + container.getName() + "/livez")
                        .equals(found.getHttpGet().getPath())
                && probe.equals(
                        new ProbeBuilder(found).withHttpGet(probe.getHttpGet()).build());
    }

    private static Map<String, String> annotations(Pod pod) {
        return pod.getMetadata().getAnnotations();
    }
}
