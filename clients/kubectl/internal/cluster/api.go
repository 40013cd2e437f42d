package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/kubectl"
)

var (
	// ErrGone means that the pod no longer exists. Another may have its name.
	ErrGone = errors.New("the pod no longer exists")
	// ErrChanged means that the pod has changed since it was read, and that the call did nothing.
	ErrChanged = errors.New("the pod has changed")
)

// Scope selects namespaces. The empty scope is the namespace of kubectl's context.
type Scope struct {
	Namespace string
	All       bool
}

func (s Scope) option() string {
	if s.All {
		return "--all-namespaces"
	}
	return "--namespace=" + s.Namespace
}

// Object is a manifest, or a part of one.
type Object = map[string]any

// API makes the plugin's calls to the API server. It is safe for concurrent use.
type API struct{ Client *kubectl.Client }

// Pods lists the pods that ask for a sidecar. The selector may be empty.
func (a API) Pods(scope Scope, selector string) ([]Pod, error) {
	if selector != "" {
		selector = "," + selector
	}
	var list struct{ Items []Pod }
	err := a.Client.Run(nil, &list, "get", "pods", scope.option(), "--selector="+InjectLabel+"=true"+selector, "--output=json")
	return list.Items, err
}

// Locks lists the DistributedLocks.
func (a API) Locks(scope Scope) ([]Lock, error) {
	var list struct{ Items []Lock }
	err := a.Client.Run(nil, &list, "get", "distributedlocks.holdfast.dev", scope.option(), "--output=json")
	return list.Items, err
}

// Kubelets returns the version of each machine's kubelet, such as v1.34.3. It is empty if the user may not list machines.
func (a API) Kubelets() (map[string]string, error) {
	var list struct {
		Items []struct {
			Metadata Metadata
			Status   struct {
				NodeInfo struct{ KubeletVersion string }
			}
		}
	}
	if err := a.Client.Run(nil, &list, "get", "nodes", "--output=json"); err != nil && !kubectl.HasReason(err, "Forbidden") {
		return nil, err
	}
	versions := map[string]string{}
	for _, node := range list.Items {
		versions[node.Metadata.Name] = node.Status.NodeInfo.KubeletVersion
	}
	return versions, nil
}

// Reread returns the present state of a pod, or ErrGone. It does not use --raw, with which kubectl before 1.34 drops the
// path of the server's URL, and so misses a cluster behind a proxy such as Rancher or Lens.
func (a API) Reread(pod Pod) (Pod, error) {
	var now Pod
	err := a.Client.Run(nil, &now, "get", "pod", pod.Metadata.Name, "--namespace="+pod.Metadata.Namespace, "--output=json")
	switch {
	case isAbsent(err, pod.Metadata.Namespace, pod.Metadata.Name):
		return Pod{}, ErrGone
	case err != nil:
		return Pod{}, err
	case now.Metadata.Name != pod.Metadata.Name:
		return Pod{}, fmt.Errorf("the answer of kubectl get is not the pod %v", pod)
	case now.Metadata.UID != pod.Metadata.UID:
		return Pod{}, ErrGone
	}
	return now, nil
}

// Event is an Event of a pod. If it happens again, its count rises.
type Event struct {
	Metadata        struct{ UID string }
	Reason, Message string
	Count           int
}

// SidecarWarnings lists the Events of type Warning about a pod's sidecar.
func (a API) SidecarWarnings(pod Pod) ([]Event, error) {
	var list struct{ Items []Event }
	selector := "type=Warning,involvedObject.uid=" + pod.Metadata.UID + ",involvedObject.fieldPath=spec.initContainers{" + Sidecar + "}"
	err := a.Client.Run(nil, &list, "get", "events", "--namespace="+pod.Metadata.Namespace, "--field-selector="+selector, "--output=json")
	return list.Items, err
}

// SetSidecarImage changes the image, unless the pod has changed since it was read.
func (a API) SetSidecarImage(pod Pod, image Image, dryRun bool) error {
	var patch []Object
	if !dryRun {
		patch = append(patch, Object{"op": "replace", "path": "/metadata/resourceVersion", "value": pod.Metadata.ResourceVersion})
		patch = append(patch, resumePatch(pod, image)...)
	}
	return a.patch(pod, "json", append(patch, imagePatch(pod, image.Name)), dryRun)
}

// An Image is the next image of a pod's sidecar.
type Image struct {
	Name string
	// CannotResume makes the running sidecar hand its leases over. Otherwise they would have no holder until they expire.
	CannotResume bool
}

// resumePatch also removes the annotation of an earlier upgrade, because a tag may name another image by now.
func resumePatch(pod Pod, image Image) []Object {
	const annotation = "holdfast.dev/cannot-resume"
	path := "/metadata/annotations/" + strings.ReplaceAll(annotation, "/", "~1")
	_, isSet := pod.Metadata.Annotations[annotation]
	switch {
	case image.CannotResume:
		return []Object{{"op": "add", "path": path, "value": image.Name}}
	case isSet:
		return []Object{{"op": "remove", "path": path}}
	}
	return nil
}

// RestoreSidecarImage sets the image that the pod had when it was read, whatever else has changed since.
func (a API) RestoreSidecarImage(pod Pod) error {
	samePod := Object{"op": "test", "path": "/metadata/uid", "value": pod.Metadata.UID}
	return a.patch(pod, "json", []Object{samePod, imagePatch(pod, pod.Sidecar().Image)}, false)
}

func imagePatch(pod Pod, image string) Object {
	return Object{"op": "replace", "path": fmt.Sprintf("/spec/initContainers/%d/image", pod.sidecarIndex()), "value": image}
}

// RequestHandOver asks a holder to hand a lock over. If the holder has another token by then, nothing happens.
func (a API) RequestHandOver(holder Pod, lock, successor string) error {
	return a.setRequest(holder, lock, holder.Token(lock)+" "+successor)
}

// RemoveRequest removes what RequestHandOver has written. In a rollout, the operator passes over a pod whose name an old
// request has, and a StatefulSet uses its names again.
func (a API) RemoveRequest(pod Pod, lock string) error {
	return a.setRequest(pod, lock, nil)
}

func (a API) setRequest(pod Pod, lock string, value any) error {
	return a.patch(pod, "merge", Object{"metadata": Object{"annotations": Object{"resign.holdfast.dev/" + lock: value}}}, false)
}

func (a API) patch(pod Pod, kind string, patch any, dryRun bool) error {
	text, err := json.Marshal(patch)
	if err != nil {
		return err
	}
	err = a.Client.Run(nil, nil, "patch", "pod", pod.Metadata.Name, "--namespace="+pod.Metadata.Namespace,
		"--type="+kind, "--patch="+string(text), dryRunOption(dryRun))
	return a.classify(err, pod, "Check that each proxy in front of the API server passes PATCH requests on")
}

// Create returns the pod as the API server has admitted it.
func (a API) Create(namespace string, manifest Object, dryRun bool) (Pod, error) {
	var created Pod
	err := a.Client.Run(manifest, &created, "create", "--filename=-", "--namespace="+namespace, "--validate=false",
		"--output=json", dryRunOption(dryRun))
	return created, err
}

// Delete deletes a pod, unless it has changed since it was read. Only with --raw does kubectl send preconditions.
func (a API) Delete(pod Pod) error {
	unchanged := Object{"uid": pod.Metadata.UID, "resourceVersion": pod.Metadata.ResourceVersion}
	options := Object{"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": unchanged}
	err := a.Client.Run(options, nil, "delete", "--raw="+path(pod), "--filename=-")
	return a.classify(err, pod, fmt.Sprintf("If the server's URL has a path, as with Rancher or Lens, use kubectl 1.34 or later. "+
		"Or, if the pod still waits for its lock, run kubectl -n %s delete pod %s", pod.Metadata.Namespace, pod.Metadata.Name))
}

// DeleteByName deletes a pod if it exists, and does not wait for its end.
func (a API) DeleteByName(namespace, name string) error {
	// The option --ignore-not-found would also hide the 404 of a proxy.
	err := a.Client.Run(nil, nil, "delete", "pod", name, "--namespace="+namespace, "--wait=false")
	if isAbsent(err, namespace, name) {
		return nil
	}
	return err
}

func path(pod Pod) string {
	return "/api/v1/namespaces/" + pod.Metadata.Namespace + "/pods/" + pod.Metadata.Name
}

func dryRunOption(dryRun bool) string {
	if dryRun {
		return "--dry-run=server"
	}
	return "--dry-run=none"
}

// isAbsent reports whether the API server has said that this pod or its namespace does not exist. The reason NotFound
// alone proves nothing, because kubectl gives it to every 404, also to that of a proxy or of a failed discovery.
func isAbsent(err error, namespace, name string) bool {
	says := func(resource, name string) bool {
		return strings.Contains(err.Error(), fmt.Sprintf("(NotFound): %s %q not found", resource, name))
	}
	return err != nil && (says("pods", name) || says("namespaces", namespace))
}

// classify interprets the error of a call that changes a pod. A read must confirm each NotFound, because the call may
// have reached a proxy or another cluster. The advice is for a pod that turns out to exist.
func (a API) classify(err error, pod Pod, advice string) error {
	switch {
	case kubectl.HasReason(err, "Conflict"):
		return ErrChanged
	case !kubectl.HasReason(err, "NotFound"):
		return err
	}
	switch _, unknown := a.Reread(pod); {
	case errors.Is(unknown, ErrGone):
		return ErrGone
	case unknown != nil:
		return fmt.Errorf("%w, and whether the pod exists is unknown: %w", err, unknown)
	}
	return fmt.Errorf("%w, but the pod exists\n%s", err, advice)
}
