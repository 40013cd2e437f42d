package cluster

import (
	"encoding/json"
	"slices"
	"strings"
)

const (
	// fieldManager is the Kubernetes field manager that owns the fields that the plugin writes. It must not start with
	// "kubectl", because Flux removes the fields of all such managers in each reconciliation.
	fieldManager              = "holdfast-plugin"
	fluxKustomizeFieldManager = "kustomize-controller"
	lastAppliedAnnotation     = "kubectl.kubernetes.io/last-applied-configuration"
)

// ManagedFields is an entry of metadata.managedFields, reduced to the lock fields that the plugin writes.
type ManagedFields struct {
	Manager, Operation string
	FieldsV1           struct {
		Metadata struct {
			Annotations struct {
				HandOver *struct{} `json:"f:holdfast.dev/hand-over"`
			} `json:"f:annotations"`
		} `json:"f:metadata"`
		Spec struct {
			Suspend *struct{} `json:"f:suspend"`
		} `json:"f:spec"`
	}
}

func (m ManagedFields) managesSuspendField() bool { return m.FieldsV1.Spec.Suspend != nil }
func (m ManagedFields) managesHandOverAnnotation() bool {
	return m.FieldsV1.Metadata.Annotations.HandOver != nil
}

// deployTool names the tool, such as Flux or Helm, that applies these fields from a manifest. It returns "" for a
// one-off change, such as one by kubectl edit.
func (m ManagedFields) deployTool() string {
	switch {
	case m.Manager == fluxKustomizeFieldManager || m.Manager == "helm-controller":
		return "Flux"
	case strings.HasPrefix(m.Manager, "argocd"):
		return "Argo CD"
	case m.Manager == "helm":
		return "Helm"
	case m.Operation == "Apply" && m.Manager != fieldManager:
		return m.Manager
	}
	return ""
}

// patchFieldManager returns the field manager with which to patch the lock. That is normally the plugin's own name. If
// Argo CD applies the lock and Flux does not, it is "kubectl-patch". That is also the manager of a pause by
// kubectl patch, so one entry in the ignoreDifferences setting of an Argo CD Application covers both.
func (l Lock) patchFieldManager() string {
	appliedBy := func(tool string) bool {
		return slices.ContainsFunc(l.Metadata.ManagedFields, func(m ManagedFields) bool { return m.deployTool() == tool })
	}
	if appliedBy("Argo CD") && !appliedBy("Flux") {
		return "kubectl-patch"
	}
	return fieldManager
}

// ToolRevertingSuspend names the deployment tool, such as Flux or Helm, whose next apply would revert this value of
// spec.suspend, because its manifest has the opposite value. It returns "" if there is none.
func (l Lock) ToolRevertingSuspend(suspend bool) string {
	if tool := l.findDeployToolByFieldManager(ManagedFields.managesSuspendField); tool != "" && l.Spec.Suspend != suspend {
		return tool
	} else if applied := l.lastApplied().Spec.Suspend; applied != nil && *applied != suspend {
		return l.clientSideApplyTool()
	}
	return ""
}

// ToolRevertingHandOver names the deployment tool, such as Flux or Helm, whose manifest sets the annotation
// holdfast.dev/hand-over. Its next apply would overwrite the hand-over request that the plugin writes into that
// annotation. It returns "" if there is no such tool.
func (l Lock) ToolRevertingHandOver() string {
	if tool := l.findDeployToolByFieldManager(ManagedFields.managesHandOverAnnotation); tool != "" {
		return tool
	} else if l.lastApplied().Metadata.Annotations[HandOverAnnotation] != "" {
		return l.clientSideApplyTool()
	}
	return ""
}

func (l Lock) findDeployToolByFieldManager(matches func(ManagedFields) bool) string {
	for _, entry := range l.Metadata.ManagedFields {
		if matches(entry) && entry.deployTool() != "" {
			return entry.deployTool()
		}
	}
	return ""
}

// clientSideApplyTool names the tool that wrote the last-applied-configuration annotation: Argo CD or kubectl.
func (l Lock) clientSideApplyTool() string {
	if tool := l.findDeployToolByFieldManager(func(m ManagedFields) bool { return strings.HasPrefix(m.Manager, "argocd") }); tool != "" {
		return tool
	}
	return "kubectl"
}

type lastAppliedManifest struct {
	Metadata struct{ Annotations map[string]string }
	Spec     struct{ Suspend *bool }
}

// lastApplied returns the manifest of the last client-side apply. It is empty if the annotation is missing or invalid.
func (l Lock) lastApplied() (manifest lastAppliedManifest) {
	if json.Unmarshal([]byte(l.Metadata.Annotations[lastAppliedAnnotation]), &manifest) != nil {
		return lastAppliedManifest{}
	}
	return manifest
}

// fluxWouldEndPause reports whether Flux would remove spec.suspend in its next reconciliation. That happens if Flux
// applies the lock, and the names of all field managers of spec.suspend start with "kubectl", as after a pause by
// kubectl patch or kubectl edit.
func (l Lock) fluxWouldEndPause() bool {
	entries := l.Metadata.ManagedFields
	return l.Spec.Suspend &&
		slices.ContainsFunc(entries, func(m ManagedFields) bool { return m.Manager == fluxKustomizeFieldManager }) &&
		!slices.ContainsFunc(entries, func(m ManagedFields) bool { return m.managesSuspendField() && !strings.HasPrefix(m.Manager, "kubectl") })
}
