package cluster

import (
	"encoding/json"
	"strings"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/kubectl"
)

const (
	locks = "distributedlocks.holdfast.dev"
	// OperatorNamespace is where the manual installs the operator. It may be elsewhere.
	OperatorNamespace = "holdfast-system"
	ofChart           = "--selector=app.kubernetes.io/name=holdfast"
)

// Lease is the Lease of the operator's leader.
type Lease struct {
	Metadata Metadata
	Spec     struct {
		HolderIdentity string
		RenewTime      time.Time
	}
}

// Deployment is that of the operator.
type Deployment struct {
	Metadata Metadata
	Spec     struct {
		Replicas int
		Template struct {
			Spec struct{ Containers []Container }
		}
	}
	Status struct{ ReadyReplicas int }
}

// SidecarImage returns the image that the operator gives to new pods, or "".
func (d Deployment) SidecarImage() string {
	for _, container := range d.Spec.Template.Spec.Containers {
		for _, variable := range container.Env {
			if variable.Name == "HOLDFAST_SIDECAR_IMAGE" {
				return variable.Value
			}
		}
	}
	return ""
}

// WebhookConfiguration is a MutatingWebhookConfiguration.
type WebhookConfiguration struct {
	Webhooks []struct {
		Name         string
		ClientConfig struct{ CABundle string }
	}
}

func list[T any](a API, resource string, options ...string) ([]T, error) {
	var answer struct{ Items []T }
	err := a.Client.Run(nil, &answer, append(append([]string{"get", resource}, options...), "--output=json")...)
	return answer.Items, err
}

// ofOperator looks in all namespaces. If the user may not, it tries the usual one, where finding nothing proves nothing.
func ofOperator[T any](a API, resource, selector string) ([]T, error) {
	all, err := list[T](a, resource, "--all-namespaces", selector)
	if kubectl.LacksRight(err) {
		if usual, _ := list[T](a, resource, "--namespace="+OperatorNamespace, selector); len(usual) > 0 {
			return usual, nil
		}
	}
	return all, err
}

// AllPods also lists the pods without the label.
func (a API) AllPods(scope Scope) ([]Pod, error) {
	return list[Pod](a, "pods", scope.option())
}

// NodeSets lists the RedisNodeSets.
func (a API) NodeSets(scope Scope) ([]NodeSet, error) {
	return list[NodeSet](a, "redisnodesets.holdfast.dev", scope.option())
}

// ClusterNodeSets lists the RedisNodeSet of the cluster's Redis, if there is one.
func (a API) ClusterNodeSets() ([]NodeSet, error) {
	return ofOperator[NodeSet](a, "redisnodesets.holdfast.dev", "--field-selector=metadata.name="+ClusterNodeSet)
}

// OperatorLeases lists one Lease for each installation.
func (a API) OperatorLeases() ([]Lease, error) {
	return ofOperator[Lease](a, "leases.coordination.k8s.io", "--field-selector=metadata.name=holdfast-operator")
}

// Operators lists one Deployment for each installation.
func (a API) Operators() ([]Deployment, error) {
	return ofOperator[Deployment](a, "deployments.apps", ofChart+",app.kubernetes.io/component=operator")
}

// Webhooks lists the configurations of the chart.
func (a API) Webhooks() ([]WebhookConfiguration, error) {
	return list[WebhookConfiguration](a, "mutatingwebhookconfigurations.admissionregistration.k8s.io", ofChart)
}

// EventsOf lists the Events of a lock.
func (a API) EventsOf(lock Lock) ([]ObjectEvent, error) {
	selector := "--field-selector=involvedObject.kind=DistributedLock,involvedObject.name=" + lock.Metadata.Name
	return list[ObjectEvent](a, "events", "--namespace="+lock.Metadata.Namespace, selector)
}

// RefusedPods lists the Events of workloads whose pods the API server has refused.
func (a API) RefusedPods(scope Scope) ([]ObjectEvent, error) {
	return list[ObjectEvent](a, "events", scope.option(), "--field-selector=reason=FailedCreate")
}

// RereadLock returns the present state of a lock.
func (a API) RereadLock(lock Lock) (Lock, error) {
	var now Lock
	err := a.Client.Run(nil, &now, "get", locks, lock.Metadata.Name, "--namespace="+lock.Metadata.Namespace, "--output=json")
	return now, err
}

// SetSuspend sets or removes spec.suspend, and returns what the API server has stored. An older definition drops the field.
func (a API) SetSuspend(lock Lock, suspend bool) (Lock, error) {
	patch := `{"spec":{"suspend":null}}`
	if suspend {
		patch = `{"spec":{"suspend":true}}`
	}
	var stored Lock
	err := a.Client.Run(nil, &stored, "patch", locks, lock.Metadata.Name, "--namespace="+lock.Metadata.Namespace,
		"--type=merge", "--patch="+patch, "--output=json")
	return stored, err
}

// RequestCluster asks the operators to move a lock to the cluster that is the first word of the request.
func (a API) RequestCluster(lock Lock, request string) error {
	patch, err := json.Marshal(Object{"metadata": Object{"annotations": Object{HandOverAnnotation: request}}})
	if err != nil {
		return err
	}
	return a.Client.Run(nil, nil, "patch", locks, lock.Metadata.Name, "--namespace="+lock.Metadata.Namespace,
		"--type=merge", "--patch="+string(patch))
}

// KnowsSuspend reports whether the definition of locks has spec.suspend. Every user may ask that.
func (a API) KnowsSuspend() (bool, error) {
	err := a.Client.Run(nil, nil, "explain", "distributedlocks.spec.suspend", "--api-version=holdfast.dev/v1alpha1")
	if err != nil && strings.Contains(err.Error(), `field "suspend" does not exist`) {
		return false, nil
	}
	return err == nil, err
}

// IsUnknownKind reports whether a call has failed because the cluster lacks the definition of a resource.
func IsUnknownKind(err error) bool {
	// The second answer comes while kubectl's cache still has the definition.
	return err != nil && (strings.Contains(err.Error(), "doesn't have a resource type") ||
		strings.Contains(err.Error(), "could not find the requested resource"))
}
