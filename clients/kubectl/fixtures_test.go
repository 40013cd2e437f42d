package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

var exampleTime = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

type ruleExample struct {
	Name          string
	Lock, NodeSet object
	Pods          []object
}

var examples = sync.OnceValue(func() []ruleExample {
	var all struct{ Locks, Turns []ruleExample }
	if err := json.Unmarshal(must(os.ReadFile("testdata/examples.json")), &all); err != nil {
		panic(err)
	}
	return append(all.Locks, all.Turns...)
})

// loadExample returns a copy of the objects of a case from testdata/examples.json, with the sidecar image v2 and ready
// containers.
func loadExample(t testing.TB, name string) (lock object, pods []object) {
	index := slices.IndexFunc(examples(), func(each ruleExample) bool { return each.Name == name })
	if index < 0 {
		t.Fatalf("no example %q", name)
	}
	return withJSONReplacements(examples()[index].Lock), withJSONReplacements(examples()[index].Pods, `"initContainers":[{`, `"initContainers":[{"image":"v2",`,
		`"type":"holdfast.dev/pay"}]`, `"type":"holdfast.dev/pay"},{"type":"ContainersReady","status":"True"}]`)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func writeFile(t testing.TB, folder, name, content string) string {
	path := filepath.Join(folder, name)
	if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func listOf(all ...object) object { return object{"items": all} }

// withJSONReplacements returns a copy of a value with strings replaced in its JSON. The pairs alternate old and new
// strings.
func withJSONReplacements[T any](value T, pairs ...string) (result T) {
	text, _ := json.Marshal(value)
	if err := json.Unmarshal([]byte(strings.NewReplacer(pairs...).Replace(string(text))), &result); err != nil {
		panic(err)
	}
	return result
}

const healthyExample = "a holder and two standbys"

func operatorLeaseList(renewed string) object {
	return listOf(object{
		"metadata": object{"namespace": "holdfast-system"},
		"spec":     object{"holderIdentity": "operator-1_abc", "renewTime": "2027-01-01T" + renewed + ".000000Z"},
	})
}
