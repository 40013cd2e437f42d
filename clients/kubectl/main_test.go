package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// withKubectl puts a shell script on the PATH, as the only program.
func withKubectl(t *testing.T, script string) {
	folder := t.TempDir()
	if err := os.WriteFile(filepath.Join(folder, "kubectl"), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", folder)
}

func assertRun(t *testing.T, line string, wantCode int, want string) {
	t.Helper()
	var out strings.Builder
	if code := run(context.Background(), strings.Fields(line), &out, &out); code != wantCode || !strings.Contains(out.String(), want) {
		t.Errorf("%q gives %d and %q, want %d and %q", line, code, out.String(), wantCode, want)
	}
}

func TestHelpAndMistakesNeedNoCluster(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	for _, line := range []string{"", "help", "--help", "-h"} {
		assertRun(t, line, 0, "  upgrade ")
	}
	for _, line := range []string{"version", "--version"} {
		assertRun(t, line, 0, "kubectl-holdfast "+version)
	}
	for _, line := range []string{"help upgrade", "upgrade -A --help"} {
		assertRun(t, line, 0, "--skip-image-check")
	}
	for _, command := range commands() {
		assertRun(t, "help "+command.Name(), 0, "usage: kubectl holdfast "+command.Name())
	}
	for line, want := range map[string]string{
		"upgarde":                        `there is no command "upgarde"; did you mean upgrade?`,
		"handover":                       "did you mean hand-over?",
		"xyz":                            "see kubectl holdfast help",
		"history":                        "LOCK is missing; write kubectl holdfast history LOCK",
		"key pay a b":                    `"b" is one word too many`,
		"check pay":                      "select locks with -n or -A",
		"status -oyaml":                  "write json",
		"pause pay --timeout 5":          "write a duration such as 30s",
		"hand-over pay --accept gap":     "write unguarded",
		"hand-over pay --to-cluster=":    "write the name of a cluster",
		"hand-over pay a --to-cluster b": "leave out POD and --from",
		"upgrade --imag x":               "see kubectl holdfast help upgrade",
		"upgrade payments -A":            "select pods with -n, -A and -l",
		"upgrade --parallel 0":           "1 or more",
		"upgrade --timeout 0s":           "longer than 0s",
		"upgrade --accept gap,all":       "write gap, keys or unguarded",
		"upgrade --dry-run=perhaps":      "dry-run",
		"upgrade":                        "kubectl is not on the PATH",
	} {
		assertRun(t, line, 1, want)
	}
}

func TestOptionsReachKubectlFromBothSidesOfTheCommand(t *testing.T) {
	withKubectl(t, `echo "$@" >&2; exit 7`)
	assertRun(t, "--context prod -n shop upgrade --as=ann -l app=pay", 1,
		"get pods --namespace=shop --selector=holdfast.dev/inject=true,app=pay --output=json --context=prod --as=ann\n")
	assertRun(t, "-nshop status --token -nabc", 1, "--namespace=shop --output=json --token=-nabc\n")
	assertRun(t, "history pay -namespace shop -ojson", 1, "--namespace=shop --output=json\n")
	assertRun(t, "upgrade -A", 1, "get pods --all-namespaces ")
}

func TestSkippedPodGivesExitCode3(t *testing.T) {
	withKubectl(t, `case $2 in
		pods) echo '{"items": [{"metadata": {"name": "old"}, "spec": {"initContainers": [{"name": "holdfast"}]}}]}' ;;
		nodes) echo 'Error from server (Forbidden): nodes is forbidden' >&2; exit 1 ;;
		*) echo '{}' ;;
	esac`)
	assertRun(t, "upgrade --image v2", 3, "1 pod skipped")
}

func TestControlCharactersDoNotReachTheTerminal(t *testing.T) {
	withKubectl(t, `printf 'a\033[2Jb' >&2; exit 1`)
	assertRun(t, "upgrade", 1, "error: a[2Jb\n")
}
