package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestWithARealAPIServer(t *testing.T) {
	s := startAPIServer(t)
	s.createExample(t, "shop", healthyExample)
	t.Run("the last release", s.compareWithLastRelease)
	t.Run("login", s.logsInOnce)
	t.Run("habits", s.followsKubectlConventions)
	t.Run("findings", s.findsRejectedAndUnlabelledPods)
	t.Run("upgrade", s.upgradeStopsAtTheFirstBrokenPod)
	t.Run("locks from Git", s.worksWithLocksFromGit)
	t.Run("field managers", s.writesNothingAsKubectl)
	t.Run("ui", s.servesThePage)
}

func (s *realAPIServer) compareWithLastRelease(t *testing.T) {
	for i, name := range []string{"Mutex", shardedExample, rankedExample, passive, "all slots are held", "the image of the holder cannot be pulled", "five terms with their gaps"} {
		s.createExample(t, fmt.Sprint("team", i), name)
	}
	commit := strings.TrimSpace(string(must(os.ReadFile("../../compatibility/latest"))))
	s.expect(t, "mkdir $T/"+commit+" && git -C ../.. archive "+commit+" clients/kubectl | tar -xC $T/"+commit+
		" && go build -C $T/"+commit+"/clients/kubectl -buildvcs=false -o $T/released", 0)
	for _, command := range regexp.MustCompile(`(?m)^  ([a-z-]+)  `).FindAllStringSubmatch(s.expect(t, "released help", 0, "\n  upgrade  "), -1) {
		options := regexp.MustCompile(`\B--?[a-zA-Z][a-z-]*`).FindAllString(s.expect(t, "released help "+command[1], 0), -1)
		// The changelog has the upgrade step for this option.
		options = slices.DeleteFunc(options, func(option string) bool { return command[1] == "hand-over" && option == "--accept" })
		s.expect(t, "kubectl-holdfast help "+command[1]+" && kubectl-holdfast help", 0, options...)
	}
	for line, code := range map[string]int{
		"status -A -o json": 0, "status team1/pay --output=json": 0, "-nteam6 history dlock/pay -ojson": 0, "history pay --namespace team1 --shard 0 -o json": 0,
		"why": 0, "why dlock/pay": 0, "why nobody": 1, "check": 1, "status -n nowhere": 0, "status gone": 1, "status ''": 1, "status pay -A": 1,
		"hand-over pay pay-a": 0, "hand-over pay --from pay-a --timeout 1ms": 1, "hand-over team3/pay --to-cluster fra": 0,
		"resume pay": 0, "pause team2/pay --timeout 1ms": 1, "keys pay": 1, "key pay -n shop -- -a": 1, "ui --no-browser --port 70000": 1,
		"upgrade --image v2 -l holdfast.dev/inject": 0, "upgrade --image v3 --dry-run --keep-holders --parallel 1 --accept gap,keys": 3,
		"": 0, "--help": 0, "help nothing": 1, "nothing": 1, "status --nothing": 1, "status --as ann": 1,
		"resume pay --as ann --as-group system:masters --as-uid 1 --cache-dir $T --cluster prod --context prod --kubeconfig $T/config --request-timeout 1m " +
			"--tls-server-name x --token secret --user admin --insecure-skip-tls-verify --certificate-authority= --client-key= --client-certificate=": 0,
	} {
		before, current := s.expect(t, "released "+line, code), s.expect(t, "kubectl-holdfast "+line, code)
		if strings.HasSuffix(line, "json") {
			old := withJSONReplacements[any](json.RawMessage(before)).(object)
			delete(old, "fromEvents") // The changelog has an upgrade step for this field.
			assertBackwardCompatible(t, line, old, withJSONReplacements[any](json.RawMessage(current)))
		}
	}
}

// assertBackwardCompatible asserts that the current JSON output has all the values of the last release's, and allows
// new fields. It ignores the numbers in "why", because a minute may pass between the two runs.
func assertBackwardCompatible(t *testing.T, path string, before, current any) {
	fields, _ := current.(object)
	list, _ := current.([]any)
	if old, ok := before.(object); ok {
		for name, value := range old {
			assertBackwardCompatible(t, path+"."+name, value, fields[name])
		}
	} else if old, ok := before.([]any); ok && list != nil && len(old) == len(list) {
		for i := range old {
			assertBackwardCompatible(t, fmt.Sprint(path, ".", i), old[i], list[i])
		}
	} else if digits := regexp.MustCompile(`\d+`); !reflect.DeepEqual(before, current) &&
		!(strings.HasSuffix(path, ".why") && slices.Equal(digits.Split(fmt.Sprint(before), -1), digits.Split(fmt.Sprint(current), -1))) {
		t.Errorf("%s was %v, and is %v", path, before, current)
	}
}

func (s *realAPIServer) logsInOnce(t *testing.T) {
	for end, code := range map[string]int{":": 0, "exit 1": 1} {
		if out := s.expect(t, "LOGIN='echo Type WXYZ >&2; "+end+"' kubectl holdfast status", code); strings.Count(out, "Type WXYZ") != 1 {
			t.Errorf("a login that ends with %q shows:\n%s", end, out)
		}
	}
	// This login blocks until the plugin exits.
	s.expect(t, `LOGIN='kill -TERM $PPID; while kill -0 $PPID; do sleep 0.1; done' kubectl holdfast status`, 1, "error: interrupted")
	s.expect(t, "kubectl holdfast status --token wrong", 1, "you must be logged in")
}

func (s *realAPIServer) followsKubectlConventions(t *testing.T) {
	s.expect(t, "kubectl holdfast status -v=6", 0, proxyPathPrefix+holdfastAPIPath)
	s.expect(t, "kubectl __complete holdfast hand-over pay ''", 0, "pay-b\npay-c\n")
	s.expect(t, "kubectl holdfast history $(kubectl get dlock -o name)", 0, "pay-a")

	s.createExample(t, "bank", healthyExample)
	elsewhere := "KUBECONFIG=" + writeFile(t, s.folder, "other", "current-context: elsewhere") + ":$KUBECONFIG "
	_, printed, _ := strings.Cut(s.expect(t, elsewhere+"kubectl holdfast pause pay -n bank --context prod --timeout 1ms", 1), "withdraw the request, run ")
	s.expect(t, "kubectl get dlock pay -n bank -o jsonpath='<{.spec.suspend}>'", 0, "<true>")
	s.run(elsewhere + strings.TrimSpace(printed) + " --timeout 1ms")
	s.expect(t, "kubectl get dlock pay -n bank -o jsonpath='<{.spec.suspend}>'", 0, "<>")
}

func (s *realAPIServer) findsRejectedAndUnlabelledPods(t *testing.T) {
	s.createExample(t, "typos", "no sidecar")
	writeFile(t, s.folder, "workload", `{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: typo-x}, spec: {selector: {matchLabels: {pod-template-hash: x}},
  template: {metadata: {labels: {pod-template-hash: x}, annotations: {holdfast.dev/locks: reprots}}, spec: {containers: [{name: app, image: app}]}}}}`)
	uid := s.expect(t, "(echo ---; cat $T/workload) | kubectl create -n typos -f - -o jsonpath={.metadata.uid}", 0)
	s.create(t, "/api/v1/namespaces/typos/events", object{"metadata": object{"name": "a"}, "type": "Warning", "reason": "FailedCreate", "message": "no lock reprots",
		"involvedObject": object{"apiVersion": "apps/v1", "kind": "ReplicaSet", "namespace": "typos", "name": "typo-x", "uid": uid}})
	s.expect(t, "kubectl create role reader --verb=list --resource=dlock,pods && kubectl create rolebinding ann --role=reader --user=ann", 0)
	eventually(t, "ann has her role", func() bool { code, _ := s.run("kubectl auth can-i list pods --as ann"); return code == 0 })
	for command, code := range map[string]int{"status": 0, "why": 0, "check": 1} {
		s.expect(t, "kubectl-holdfast -A "+command, code, "typos/typo: Kubernetes refused", "lacks the label")
		s.expect(t, "kubectl-holdfast -n nowhere "+command, code, "!!  namespace  namespace nowhere does not exist")
		s.expect(t, "kubectl-holdfast --as ann "+command, 0, "??", "workloads", "o fault ")
	}
	s.expect(t, "kubectl-holdfast why deploy/typo -n typos", 0, "no lock reprots")
	if out := s.expect(t, "kubectl -n typos scale rs typo-x --replicas=0 && kubectl-holdfast check -n typos", 1, "ok  CRDs"); strings.Contains(out, "reprots") {
		t.Errorf("an old Event counts:\n%s", out)
	}
}

// No kubelet restarts the sidecar here, so the first pod does not recover.
func (s *realAPIServer) upgradeStopsAtTheFirstBrokenPod(t *testing.T) {
	s.createExample(t, "fleet", healthyExample, `"image":"v2"`, `"image":"v2","env":[{"name":"HOLDFAST_LOCKS","value":"/locks"}]`, `"image":"sidecar:1"`, `"started":true`)
	s.expect(t, "kubectl holdfast upgrade -n fleet --image broken --timeout 1ms", 1, "its container is not created yet", "No pod was changed")
	s.expect(t, "kubectl holdfast upgrade -n fleet --image broken --timeout 1ms --skip-image-check", 1, "fleet/pay-b did not recover")
	s.expect(t, "kubectl get pods -n fleet -o jsonpath='<{.items[*].spec.initContainers[0].image}>'", 0, "<v2 v2 v2>")
}

func (s *realAPIServer) servesThePage(t *testing.T) {
	s.expect(t, "kubectl-holdfast ui -n Shop", 1, "lower-case letters")
	s.expect(t, "kubectl-holdfast ui --context typo", 1, "typo")
	s.expect(t, "kubectl-holdfast ui -s "+s.address+"/nothing", 1, "install Holdfast")
	for _, opener := range []string{"xdg-open", "open"} {
		writeFile(t, s.folder, opener, "#!/bin/sh\necho \"$1\" >$T/opened\n")
	}
	command := s.shellCommand("exec kubectl-holdfast ui --context prod -l team=a")
	pipe := must(command.StdoutPipe())
	startProcess(t, command)
	first := must(bufio.NewReader(pipe).ReadString('\n'))
	address, fragment, _ := strings.Cut(first, "#")
	if !strings.HasPrefix(address, "http://127.0.0.1:") || fragment != "ns=shop\n" {
		t.Fatalf("the address is %s", first)
	}
	eventually(t, "the browser opens", func() bool { _, opened := s.run("cat $T/opened"); return opened == first })
	s.expect(t, "kubectl-holdfast ui --port "+must(url.Parse(address)).Port(), 1, "choose another --port")
	get := func(path string) *http.Response {
		request := must(http.NewRequestWithContext(t.Context(), "GET", address+path, nil))
		request.Header.Set("Impersonate-User", "nobody")
		return must(http.DefaultClient.Do(request))
	}
	assertLine := func(response *http.Response, want string) {
		assertOutput(t, response.Request.URL.Path, response.StatusCode, must(bufio.NewReader(response.Body).ReadString('\n')), 200, want)
	}
	assertLine(get("connection.js"), `{"cluster":"prod","options":" --context=prod"}`)
	pictures := bufio.NewReader(get("pictures?namespace=shop").Body)
	shows := func(want string) func() bool {
		return func() bool { return strings.Contains(must(pictures.ReadString('\n')), want) }
	}
	eventually(t, "no lock matches the selector", shows(`"locks":{}`))
	s.expect(t, "kubectl label dlock pay team=a", 0)
	eventually(t, "the watch brings the lock with its pods", shows(`{"pod":"pay-a","state":"holds"`))
	if err := errors.Join(command.Process.Signal(os.Interrupt), command.Wait()); err != nil {
		t.Errorf("after Ctrl-C: %v", err)
	}
}
