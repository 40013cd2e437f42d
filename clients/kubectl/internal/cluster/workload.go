package cluster

import (
	"net/http"
	"slices"
	"strings"
)

// Workload has the fields of a ReplicaSet, StatefulSet, DaemonSet or Job that the plugin reads.
type Workload struct {
	Kind     string
	Metadata Metadata
	Spec     struct {
		Replicas int
		Template Pod
	}
	Status struct {
		Replicas, CurrentNumberScheduled, DesiredNumberScheduled, Active int
		Conditions                                                       []Condition
	}
}

// WorkloadOf reads the workload that an Event is about. It returns the zero value if that workload no longer exists.
func (a API) WorkloadOf(event ObjectEvent) (Workload, error) {
	about := event.InvolvedObject
	group, resource := "apis/"+about.APIVersion, strings.ToLower(about.Kind)+"s"
	if about.APIVersion == "v1" {
		group = coreAPIPath
	}
	found, err := doRequest[Workload](a, a.newObjectRequest(http.MethodGet, group, resource, Metadata{Namespace: about.Namespace, Name: about.Name}))
	if isObjectNotFound(err, resource, about.Name) || err == nil && found.Metadata.UID != about.UID {
		return Workload{}, nil
	}
	return found, err
}

// HasFewerPodsThanDesired reports whether the workload has fewer pods than it wants, so that its controller is still
// trying to create some.
func (w Workload) HasFewerPodsThanDesired() bool {
	if w.Kind == "Job" { // Any true condition of a Job means that it is finished or suspended.
		return w.Status.Active == 0 && !slices.ContainsFunc(w.Status.Conditions, func(c Condition) bool { return c.Status == True })
	}
	return w.Status.Replicas < w.Spec.Replicas || w.Status.CurrentNumberScheduled < w.Status.DesiredNumberScheduled
}

// Owns reports whether the workload is the pod's controller.
func (w Workload) Owns(pod Pod) bool {
	return pod.Metadata.Namespace == w.Metadata.Namespace && pod.controllerRef() == OwnerReference{w.Kind, w.Metadata.Name, true}
}

// TemplatePod returns the pod that the workload would create from its template. The pod has no name.
func (w Workload) TemplatePod() Pod {
	pod := w.Spec.Template
	pod.Metadata.Name, pod.Metadata.Namespace = "", w.Metadata.Namespace
	pod.Metadata.OwnerReferences = []OwnerReference{{w.Kind, w.Metadata.Name, true}}
	return pod
}
