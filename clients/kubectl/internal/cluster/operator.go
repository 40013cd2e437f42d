package cluster

import (
	"encoding/json"
	"slices"
	"strings"
)

const operatorPodSelector = helmChartLabelSelector + ",app.kubernetes.io/component=operator"

// Deployment has the fields that the plugin reads of the operator's Deployment, or of one of its ReplicaSets.
type Deployment struct {
	Metadata Metadata
	Spec     struct {
		Replicas int
		Paused   bool
		Template OperatorPodTemplate
	}
	Status struct {
		Replicas, UpdatedReplicas, ReadyReplicas int
		Conditions                               []Condition
	}
}

// OperatorPodTemplate has those fields of the operator's pod template that Helm values set.
type OperatorPodTemplate struct {
	Metadata Metadata
	Spec     struct {
		Containers                                                []Container
		ImagePullSecrets, PriorityClassName, NodeSelector         json.RawMessage
		Tolerations, Affinity, TopologySpreadConstraints, Volumes json.RawMessage
		HostNetwork, DNSPolicy                                    json.RawMessage
	}
}

// helmValueByEnvVar maps each environment variable of the operator to the Helm value that sets it. All other variables
// come from operator.extraEnv.
var helmValueByEnvVar = map[string]string{
	"HOLDFAST_SIDECAR_IMAGE":              "sidecar.image",
	"HOLDFAST_SIDECAR_PULL_POLICY":        "sidecar.image.pullPolicy",
	"HOLDFAST_SIDECAR_PULL_SECRETS":       "sidecar.imagePullSecrets",
	"HOLDFAST_SIDECAR_LOG_LEVEL":          "sidecar.logLevel",
	"HOLDFAST_SIDECAR_RESUME":             "sidecar.resume",
	"HOLDFAST_WAIT_CONTAINER":             "sidecar.waitContainer",
	"HOLDFAST_SIDECAR_RESOURCES":          "sidecar.resources",
	"HOLDFAST_SIDECAR_AUTO_CPU":           "sidecar.resources",
	"HOLDFAST_CLUSTER_NODE_SET":           "clusterNodeSet",
	"HOLDFAST_OWN_NODE_SET":               "clusterNodeSet",
	"HOLDFAST_TRUST_WALL_CLOCKS":          "clusterNodeSet.trustWallClocks",
	"HOLDFAST_CLUSTER_NAME":               "clusterName",
	"HOLDFAST_LOG_LEVEL":                  "operator.logLevel",
	"HOLDFAST_SECRET_PROPAGATION_TIMEOUT": "operator.secretPropagationTimeout",
	"HOLDFAST_WATCH_NAMESPACES":           "watchNamespaces",
	"HOLDFAST_WEBHOOK_CERTIFICATE":        "webhook.certificate",
	"HOLDFAST_WEBHOOK_PORT":               "webhook.port",
	"HOLDFAST_HEALTH_PORT":                "operator.healthPort",
	"HOLDFAST_HOST_NETWORK_CIDRS":         "operator.hostNetworkCIDRs",
}

// helmValueFingerprints maps the name of each Helm value to a string that changes whenever that value does.
func (t OperatorPodTemplate) helmValueFingerprints() map[string]string {
	spec := t.Spec
	values := map[string]string{
		"imagePullSecrets": string(spec.ImagePullSecrets), "operator.priorityClassName": string(spec.PriorityClassName),
		"operator.nodeSelector": string(spec.NodeSelector), "operator.tolerations": string(spec.Tolerations),
		"operator.affinity": string(spec.Affinity), "operator.topologySpreadConstraints": string(spec.TopologySpreadConstraints),
		"operator.hostNetwork": string(spec.HostNetwork), "operator.dnsPolicy": string(spec.DNSPolicy),
		"webhook.certificate":                string(spec.Volumes),
		"operator.podLabels or commonLabels": joinUserDefinedEntries(t.Metadata.Labels), "operator.podAnnotations": joinUserDefinedEntries(t.Metadata.Annotations),
	}
	for _, container := range spec.Containers {
		values["operator.image"] += container.Image
		values["operator.image.pullPolicy"] += container.ImagePullPolicy
		values["operator.resources"] += string(container.Resources)
		for _, variable := range container.Env {
			name, isKnown := helmValueByEnvVar[variable.Name]
			if !isKnown {
				name = "operator.extraEnv"
			}
			values[name] += variable.Name + "=" + variable.Value + "\n"
		}
	}
	return values
}

// joinUserDefinedEntries returns labels or annotations as sorted key=value lines, without those that the chart,
// Kubernetes or kubectl add.
func joinUserDefinedEntries(entries map[string]string) string {
	var lines []string
	for key, value := range entries {
		if prefix, _, _ := strings.Cut(key, "/"); !slices.Contains([]string{"app.kubernetes.io", "helm.sh", "kubectl.kubernetes.io", "pod-template-hash"}, prefix) {
			lines = append(lines, key+"="+value)
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// HelmValuesNotYetRolledOut returns the sorted names of the Helm values that have not yet reached all pods of these
// ReplicaSets.
func (d Deployment) HelmValuesNotYetRolledOut(replicaSets []Deployment) (names []string) {
	wanted := d.Spec.Template.helmValueFingerprints()
	for _, set := range replicaSets {
		running := set.Spec.Template.helmValueFingerprints()
		for _, values := range []map[string]string{wanted, running} {
			for name := range values {
				if set.Status.Replicas > 0 && wanted[name] != running[name] {
					names = append(names, name)
				}
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// HasOldReplicas reports whether a rollout has begun and is not complete.
func (d Deployment) HasOldReplicas() bool { return d.Status.Replicas > d.Status.UpdatedReplicas }

// Condition returns the Deployment's condition of this type, or the zero value.
func (d Deployment) Condition(conditionType string) Condition {
	return findCondition(d.Status.Conditions, conditionType)
}

func (d Deployment) envValue(name string) string {
	for _, container := range d.Spec.Template.Spec.Containers {
		for _, variable := range container.Env {
			if variable.Name == name {
				return variable.Value
			}
		}
	}
	return ""
}

// SidecarImage returns the image that the operator gives to new pods, or "".
func (d Deployment) SidecarImage() string { return d.envValue("HOLDFAST_SIDECAR_IMAGE") }

// WatchesNamespace reports whether the operator watches this namespace, according to the Helm value watchNamespaces. An
// empty list means all namespaces.
func (d Deployment) WatchesNamespace(namespace string) bool {
	watched := d.envValue("HOLDFAST_WATCH_NAMESPACES")
	return watched == "" || slices.Contains(strings.Split(strings.ReplaceAll(watched, " ", ""), ","), namespace)
}

// DisablesDefaultNodeSet reports whether the operator's environment shows that the Helm value clusterNodeSet.enabled is
// false.
func (d Deployment) DisablesDefaultNodeSet() bool {
	return d.envValue("HOLDFAST_CLUSTER_NODE_SET") == ""
}

// OperatorDeployments lists the operator's Deployments, one for each installation of Holdfast.
func (a API) OperatorDeployments() ([]Deployment, error) {
	return listOperatorObjects[Deployment](a, appsAPIPath, "deployments", listOptions{labels: operatorPodSelector})
}

// OperatorReplicaSets lists the operator's ReplicaSets.
func (a API) OperatorReplicaSets(operator Deployment) ([]Deployment, error) {
	return list[Deployment](a, appsAPIPath, Scope{Namespace: operator.Metadata.Namespace}, "replicasets", listOptions{labels: operatorPodSelector})
}

// OperatorPods lists the operator's pods.
func (a API) OperatorPods(operator Deployment) ([]Pod, error) {
	return list[Pod](a, coreAPIPath, Scope{Namespace: operator.Metadata.Namespace}, "pods", listOptions{labels: operatorPodSelector})
}
