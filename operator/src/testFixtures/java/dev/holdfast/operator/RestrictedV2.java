package dev.holdfast.operator;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.fabric8.kubernetes.api.model.Capabilities;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.PodSecurityContext;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.SeccompProfile;
import io.fabric8.kubernetes.api.model.SecurityContext;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * OpenShift's default security context constraint {@code restricted-v2}. Its admission plugin sets fields that a pod
 * leaves out, and refuses other values. The rules are from openshift/apiserver-library-go and from the manifest in
 * openshift/cluster-kube-apiserver-operator, without sysctls.
 */
public final class RestrictedV2 {

    /** The range of the pod's namespace. The first is also its group. */
    private static final long MIN_UID = 1_000_660_000;

    private static final long MAX_UID = MIN_UID + 9_999;

    private static final Set<String> ALLOWED_VOLUME_TYPES = Set.of(
            "configMap",
            "csi",
            "downwardAPI",
            "emptyDir",
            "ephemeral",
            "image",
            "persistentVolumeClaim",
            "projected",
            "secret");

    private static final ObjectMapper JSON = new ObjectMapper();

    private final Set<String> refused = new TreeSet<>();

    private RestrictedV2() {}

    /** The reasons to refuse a pod. */
    public static Set<String> refusals(PodSpec pod) {
        RestrictedV2 rules = new RestrictedV2();
        PodSecurityContext context = Objects.requireNonNullElse(pod.getSecurityContext(), new PodSecurityContext());
        rules.check(pod, context);
        Stream.concat(pod.getInitContainers().stream(), pod.getContainers().stream())
                .forEach(container -> rules.check(container, context));
        return rules.refused;
    }

    private void check(PodSpec pod, PodSecurityContext context) {
        refuseIf(isTrue(pod.getHostNetwork()), "hostNetwork");
        refuseIf(isTrue(pod.getHostPID()), "hostPID");
        refuseIf(isTrue(pod.getHostIPC()), "hostIPC");
        Long group = context.getFsGroup();
        refuseIf(group != null && group != MIN_UID, "fsGroup " + group);
        refuseIf(context.getSeLinuxOptions() != null, "seLinuxOptions");
        check(context.getSeccompProfile());
        pod.getVolumes().stream()
                .flatMap(volume -> JSON.<JsonNode>valueToTree(volume).properties().stream())
                .map(Map.Entry::getKey)
                .filter(field -> !field.equals("name") && !ALLOWED_VOLUME_TYPES.contains(field))
                .forEach(type -> refused.add("volume of type " + type));
    }

    private void check(Container container, PodSecurityContext pod) {
        SecurityContext context = Objects.requireNonNullElse(container.getSecurityContext(), new SecurityContext());
        Long user = context.getRunAsUser() == null ? pod.getRunAsUser() : context.getRunAsUser();
        refuseIf(user != null && (user < MIN_UID || user > MAX_UID), "runAsUser " + user);
        refuseIf(isTrue(context.getPrivileged()), "privileged");
        refuseIf(isTrue(context.getAllowPrivilegeEscalation()), "allowPrivilegeEscalation");
        refuseIf(context.getSeLinuxOptions() != null, "seLinuxOptions");
        check(context.getSeccompProfile());
        Objects.requireNonNullElse(context.getCapabilities(), new Capabilities()).getAdd().stream()
                .filter(capability -> !capability.equals("NET_BIND_SERVICE"))
                .forEach(capability -> refused.add("capability " + capability));
        refuseIf(container.getPorts().stream().anyMatch(port -> port.getHostPort() != null), "hostPort");
    }

    private void check(@Nullable SeccompProfile profile) {
        refuseIf(profile != null && !profile.getType().equals("RuntimeDefault"), "seccompProfile");
    }

    private void refuseIf(boolean refuses, String what) {
        if (refuses) {
            refused.add(what);
        }
    }

    private static boolean isTrue(@Nullable Boolean value) {
        return Boolean.TRUE.equals(value);
    }
}
