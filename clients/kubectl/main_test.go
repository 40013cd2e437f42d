package main

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestHelpAndMistakesNeedNoCluster(t *testing.T) {
	defer newMock(t, healthyExample).expectCalls("")
	for _, line := range []string{"", "help", "--help", "-h"} {
		assertRun(t, line, 0, "  upgrade ")
	}
	for _, line := range []string{"version", "--version"} {
		assertRun(t, line, 0, "kubectl-holdfast "+version)
	}
	for _, line := range []string{"help upgrade", "upgrade -A --help"} {
		assertRun(t, line, 0, "--skip-image-check")
	}
	for line, want := range map[string]string{
		"upgarde":                        "this?\n\tupgrade",
		"handover":                       "this?\n\thand-over",
		"xyz":                            `unknown command "xyz"`,
		"history":                        "a name is missing; write kubectl holdfast history (LOCK",
		"key pay a b":                    `"b" is one word too many`,
		"check pay":                      "write kubectl holdfast check [-n NAMESPACE | -A]",
		"status -oxml":                   "write one of json, yaml",
		"pause pay --timeout 5":          "write a duration such as 30s",
		"hand-over pay --to-cluster=":    "write the name of a cluster",
		"hand-over pay a --to-cluster b": "leave out POD and --from",
		"upgrade --imag x":               "see kubectl holdfast upgrade --help",
		"upgrade payments -A":            "[-l SELECTOR]",
		"upgrade --parallel 0":           "1 or more",
		"upgrade --timeout 0s":           "longer than 0s",
		"upgrade --accept gap,all":       "write gap or keys",
		"upgrade --dry-run=perhaps":      "dry-run",
		"status --n shop":                "unknown flag: --n; see kubectl holdfast status --help",
		"key pay -- -a -n shop":          `"-n" is one word too many`,
		"pause --selector=":              "a name is missing",
		"pause pay -l a=b":               "either names or -l",
		"status -l a=(":                  "unable to parse",
	} {
		assertRun(t, line, 1, want)
	}
}

func TestControlCharactersDoNotReachTheTerminal(t *testing.T) {
	newMock(t, healthyExample).on("*", badRequest("a\033[2Jb")).expectContains("upgrade", 1, "error: a[2Jb\n")
}

func TestOptionsHaveManySpellingsAndAnyPlace(t *testing.T) {
	lock, _ := loadExample(t, healthyExample)
	newMock(t, healthyExample).on("list distributedlocks*", forbidden).on("list distributedlocks bank/", listOf(lock))
	for seed := range uint64(200) {
		random, words := rand.New(rand.NewPCG(seed, 0)), []string{"history", "pay"}
		for _, spellings := range [][]string{
			{"-n bank", "-nbank", "-n=bank", "--namespace bank", "--namespace=bank"},
			{"-o name", "-oname", "--output=name", "--output name"},
			{"--token -nabc", "--token=--", "-A=false", "--insecure-skip-tls-verify", "-v=0"},
		} {
			words = slices.Insert(words, random.IntN(len(words)+1), spellings[random.IntN(len(spellings))])
		}
		assertRun(t, strings.Join(words, " "), 0, "pod/pay-a\n")
	}
}

func TestResourcesHaveTheNamesOfKubectl(t *testing.T) {
	f := newMock(t, healthyExample)
	for _, name := range []string{"pay", "shop/pay", "dlock/pay", "dlock pay", "DistributedLock/pay", "distributedlocks.v1alpha1.holdfast.dev pay", "-l !team"} {
		f.expectContains("status -o name "+name, 0, "distributedlock.holdfast.dev/pay\n")
		f.expectContains("history "+name, 0, "pay: 1 of 1 turn")
		f.expectContains("resume "+name, 0, "pay is not paused")
		f.expectContains("why "+name, 0, "ok pay: holds it")
		f.expectContains("hand-over --from po/pay-a "+name, 1, "you may not patch pods")
	}
	f.expectContains("hand-over dlock pay pod/pay-a", 0, "pay-a holds pay already")
	f.expectContains("why pods pay-a pay-b", 0, "pay-a\n", "pay-b\n")
	f.expectContains("resume gone pay", 1, "pay is not paused", `there is no lock "gone"`)
	f.expectContains("status shop/pay bank/pay", 1, "different namespaces")
	f.expectContains("status -l team", 0, "0 locks")
	for _, command := range []string{"pause", "check", "why"} {
		f.expectContains(command+" -l team", 1, "in namespace shop matches team")
	}
}

func TestOutputFormats(t *testing.T) {
	f := newMock(t, healthyExample)
	for format, want := range map[string]string{
		"-o yaml": "  - fencingToken: 1798800000000001\n",
		"-o wide": "Leader  cluster",
		"-o jsonpath={.locks[0].holders[0].fencingToken}":           "1798800000000001",
		"--template {{range.locks}}{{.group}}!{{end}}":              "fine!",
		"-o custom-columns=LOCK:.name,POD:.holders[*].pod,WHY:.why": "LOCK  POD    WHY\npay   pay-a  <none>\n",
	} {
		f.expectContains("status "+format, 0, want)
	}
	f.expectExactOutput("status --no-headers", 0, "\nok  pay  pay-a  10 min  2\n")
	newMock(t, "one standby of two fails").expectExactOutput("why -o name", 0, "\npod/pay-b\n")
	assertRun(t, "check -o json", 1, `"severity": "fault"`)
}

func TestCompletion(t *testing.T) {
	newMock(t, "one standby of two fails").on("list namespaces*", listOf(object{"metadata": object{"name": "shop"}}))
	for line, want := range map[string]string{
		"vers": "version\tPrint the version of this plugin", "pause ": "pay", "status dlock/p": "dlock/pay", "history shop/": "shop/pay",
		"why pod/": "pod/pay-a\npod/pay-b\npod/pay-c", "hand-over pay ": "pay-c", "hand-over pay --from ": "pay-a",
		"status -n s": "shop", "status --context ": "here\nit's prod",
	} {
		if _, out := runPlugin(t.Context(), strings.Split("__complete "+line, " ")...); !strings.HasPrefix(out, want+"\n:4\n") {
			t.Errorf("%q gives %q, want %q", line, out, want)
		}
	}
}

func TestPrintedCommandsHaveTheOptionsButNoSecret(t *testing.T) {
	newMock(t, "the health check fails")
	const options = `--as=ann --as-group=a --as-group=b --context='it'\''s prod' --token="${TOKEN:?}" `
	for line, want := range map[string]string{
		"status": "kubectl holdfast " + options + "status shop/pay", "keys pay": "kubectl holdfast " + options + "status shop/pay",
		"why": "kubectl " + options + "-n shop logs", "status -o jsonpath={.locks[0].next}": "kubectl " + options + "-n shop logs",
	} {
		_, out := runPlugin(t.Context(), append(strings.Fields(line+" --token secret --as ann --as-group a --as-group b --context"), "it's prod")...)
		if !strings.Contains(out, want) || strings.Contains(out, "secret") {
			t.Errorf("%s gives %s, want %s", line, out, want)
		}
	}
}

func TestInterruptEndsARequestAndLeavesNoHandOver(t *testing.T) {
	_, pods := loadExample(t, healthyExample)
	for line, before := range map[string][]any{"status": nil, "check": nil, "why": nil, "keys pay": nil, "upgrade": nil, "hand-over pay pay-b": {listOf(pods...)}} {
		ctx, interrupt := context.WithCancel(t.Context())
		hangs := http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
			interrupt()
			<-request.Context().Done()
		})
		f := newMock(t, healthyExample).on("patch*", object{}).on("list pods*", append(before, hangs)...)
		code, out := runPlugin(ctx, strings.Fields(line+" --request-timeout=1h")...)
		if assertOutput(t, line, code, out, 1, "error: interrupted"); before != nil {
			f.expectCalls("patch", resignAnnotationPatch("pay-a", `"1798800000000001 pay-b"`), resignAnnotationPatch("pay-a", "null"))
		}
	}
}
