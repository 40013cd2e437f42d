package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// applyCommandByTool has the command with which each tool applies a manifest. Helm 3 sends no apply, so it can only create the lock here.
var applyCommandByTool = map[string]string{
	"Flux":             "apply --server-side --force-conflicts --field-manager kustomize-controller",
	"Argo CD":          "apply --field-manager argocd-controller",
	"Argo CD with SSA": "apply --server-side --force-conflicts --field-manager argocd-controller",
	"Helm":             "apply --server-side --field-manager helm",
	"Helm 3":           "create --field-manager helm",
	"kubectl":          "apply",
	"kubectl with SSA": "apply --server-side",
}

const gitWarning = "!! The manifest that "

// gitLock is a lock in the namespace git that a tool applies.
type gitLock struct {
	*realAPIServer
	t          *testing.T
	name, tool string
}

func (s *realAPIServer) newGitLock(t *testing.T, tool, suffix string) gitLock {
	return gitLock{s, t, strings.ToLower(strings.ReplaceAll(tool, " ", "-")) + "-" + suffix, tool}
}

func (l gitLock) path() string { return holdfastAPIPath + "/namespaces/git/distributedlocks/" + l.name }

// apply applies the lock's manifest with its tool. spec has additional spec fields in YAML flow style.
func (l gitLock) apply(spec string) {
	l.t.Helper()
	l.expect(l.t, fmt.Sprintf("printf '%%s\n' --- '{apiVersion: holdfast.dev/v1alpha1, kind: DistributedLock, metadata: {name: %s}, spec: {leaseDuration: 10s, %s}}' | kubectl -n git %s -f -",
		l.name, spec, applyCommandByTool[l.tool]), 0)
}

// reconcile first does what Flux does before it applies: it takes over the fields of all managers whose names start with kubectl.
func (l gitLock) reconcile(spec string) {
	l.t.Helper()
	if l.tool == "Flux" {
		var entries []object
		stored := l.expect(l.t, "kubectl -n git get dlock "+l.name+" --show-managed-fields -o jsonpath={.metadata.managedFields}", 0)
		if err := json.Unmarshal([]byte(stored), &entries); err != nil {
			l.t.Fatal(err)
		}
		isTaken := func(entry object) bool { return strings.HasPrefix(entry["manager"].(string), "kubectl") }
		flux := entries[slices.IndexFunc(entries, func(entry object) bool { return entry["manager"] == "kustomize-controller" })]
		for _, entry := range entries {
			if isTaken(entry) {
				mergeFields(flux["fieldsV1"].(object), entry["fieldsV1"].(object))
			}
		}
		if err := l.sendDirect("PATCH", l.path(), object{"metadata": object{"managedFields": slices.DeleteFunc(entries, isTaken)}}); err != nil {
			l.t.Fatal(err)
		}
	}
	l.apply(spec)
}

func mergeFields(into, from object) {
	for name, fields := range from {
		if into[name] == nil {
			into[name] = object{}
		}
		mergeFields(into[name].(object), fields.(object))
	}
}

// pauseOrResume runs pause or resume, and returns what it prints. No operator runs, so the command times out after its patch.
func (l gitLock) pauseOrResume(command string) string {
	l.t.Helper()
	return l.expect(l.t, command+" git/"+l.name+" --timeout 1ms", 1, "the operator has not seen the request")
}

func (l gitLock) pauseOrResumeWithoutWarning(command string) {
	l.t.Helper()
	if out := l.pauseOrResume(command); strings.Contains(out, gitWarning) {
		l.t.Errorf("%s warns without a reason:\n%s", command, out)
	}
}

func (l gitLock) expectSuspend(want string) {
	l.t.Helper()
	l.expect(l.t, "kubectl -n git get dlock "+l.name+" -o jsonpath='<{.spec.suspend}>'", 0, "<"+want+">")
}

func (s *realAPIServer) worksWithLocksFromGit(t *testing.T) {
	const pause, resume = "kubectl-holdfast pause", "kubectl-holdfast resume"
	s.create(t, "/api/v1/namespaces", object{"metadata": object{"name": "git"}})
	for tool := range applyCommandByTool {
		t.Run("warns if the manifest of "+tool+" has the opposite value", func(t *testing.T) {
			for command, suspend := range map[string]string{pause: "false", resume: "true"} {
				lock := s.newGitLock(t, tool, suspend)
				lock.apply("suspend: " + suspend)
				assertOutput(t, command, 1, lock.pauseOrResume(command), 1, gitWarning+strings.TrimSuffix(strings.TrimSuffix(tool, " with SSA"), " 3")+" applies")
			}
		})
		if tool == "Helm 3" {
			continue
		}
		t.Run("a pause outlasts "+tool, func(t *testing.T) {
			lock := s.newGitLock(t, tool, "plain")
			lock.apply("")
			lock.pauseOrResumeWithoutWarning(pause)
			if strings.HasPrefix(tool, "Argo CD") {
				s.expect(t, "kubectl -n git get dlock "+lock.name+" --show-managed-fields -o yaml", 0, "manager: kubectl-patch")
			}
			lock.reconcile("lockDelay: 1s")
			lock.expectSuspend("true")
			lock.pauseOrResumeWithoutWarning(resume)
			lock.reconcile("")
			lock.expectSuspend("")
		})
		t.Run("the manifest of "+tool+" ends its own pause, although the plugin has waited for it", func(t *testing.T) {
			lock := s.newGitLock(t, tool, "waited")
			lock.apply("suspend: true")
			lock.pauseOrResumeWithoutWarning(pause)
			lock.reconcile("")
			lock.expectSuspend("")
		})
	}
	t.Run("pause protects a pause by kubectl patch from Flux", func(t *testing.T) {
		lock := s.newGitLock(t, "Flux", "patched")
		patch := "kubectl -n git patch dlock " + lock.name + ` --type=merge -p '{"spec":{"suspend":true}}'`
		lock.apply("")
		s.expect(t, patch, 0)
		lock.reconcile("")
		lock.expectSuspend("") // This shows that reconcile imitates Flux.

		s.expect(t, patch, 0)
		lock.pauseOrResumeWithoutWarning(pause)
		lock.reconcile("")
		lock.expectSuspend("true")
		lock.pauseOrResumeWithoutWarning(resume)
		lock.expectSuspend("")
	})
}

func (s *realAPIServer) writesNothingAsKubectl(t *testing.T) {
	const managers = " --show-managed-fields -o jsonpath='{.items[*].metadata.managedFields[*].manager}'"
	s.createExample(t, "moved", passive)
	s.expect(t, "kubectl -n moved get dlock pay -o json | sed 's|\"metadata\": {|&\"annotations\": {\"holdfast.dev/hand-over\": \"fra\"},|' | kubectl "+applyCommandByTool["Flux"]+" -f -", 0)
	s.expect(t, "kubectl-holdfast hand-over moved/pay --to-cluster dub --timeout 1ms", 1, gitWarning+"Flux applies sets the annotation holdfast.dev/hand-over")
	// The upgrade has patched the pods of fleet.
	for _, objects := range []string{"dlock -n moved", "pods -n fleet"} {
		if out := s.expect(t, "kubectl get "+objects+managers, 0, "holdfast-plugin"); strings.Contains(out, "kubectl") {
			t.Errorf("the managers of %s are %s", objects, out)
		}
	}
}
