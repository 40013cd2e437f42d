package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

type object = map[string]any

// fakeClock moves only while a command sleeps.
type fakeClock struct{ now time.Time }

func (c *fakeClock) Now() time.Time                           { return c.now }
func (c *fakeClock) Sleep(_ context.Context, d time.Duration) { c.now = c.now.Add(d) }

// fake is a kubectl that gives prepared answers, and logs its calls.
type fake struct {
	*testing.T
	folder, cases string
	files         int
}

// failure is what kubectl writes to stderr, and script is a piece of shell.
type (
	failure string
	script  string
)

const forbidden failure = `Error from server (Forbidden): x is forbidden: User "ann" cannot list resource "x"`

// newFake has the lock and the pods of an example of the rules, and may read nothing else.
func newFake(t *testing.T, name string) *fake {
	f := &fake{T: t, folder: t.TempDir()}
	before := clock
	clock = &fakeClock{time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)}
	t.Cleanup(func() { clock = before })
	lock, pods := example(t, name)
	return f.on("*", forbidden).on("get distributedlocks*", items(lock)).on("get distributedlocks* pay *", lock).
		on("get pods*", items(pods...)).on("get events*", items())
}

func example(t *testing.T, name string) (lock object, pods []object) {
	var all struct {
		Locks, Turns []struct {
			Name string
			Lock object
			Pods []object
		}
	}
	text, err := os.ReadFile("testdata/examples.json")
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	for _, each := range append(all.Locks, all.Turns...) {
		if each.Name == name {
			return each.Lock, each.Pods
		}
	}
	t.Fatalf("no example %q: %v", name, err)
	return nil, nil
}

func items(all ...object) object { return object{"items": all} }

// edited replaces texts in the JSON of a value, in pairs of old and new.
func edited[T any](value T, pairs ...string) (result T) {
	text, _ := json.Marshal(value)
	if err := json.Unmarshal([]byte(strings.NewReplacer(pairs...).Replace(string(text))), &result); err != nil {
		panic(err)
	}
	return result
}

// on answers the calls that match a pattern of the shell, and wins over earlier patterns. The last answer repeats.
func (f *fake) on(pattern string, answers ...any) *fake {
	steps := ""
	for i, answer := range answers {
		f.files++
		file := filepath.Join(f.folder, fmt.Sprint(f.files))
		content, _ := json.Marshal(answer)
		step := "/bin/cat " + file
		switch answer := answer.(type) {
		case failure:
			content, step = []byte(answer), step+" >&2; exit 1"
		case script:
			step = string(answer)
		}
		if err := os.WriteFile(file, content, 0o600); err != nil {
			f.Fatal(err)
		}
		if i < len(answers)-1 {
			step = fmt.Sprintf("if [ ! -e %s.used ]; then : >%[1]s.used; %s; exit; fi; ", file, step)
		}
		steps += step
	}
	f.cases = strings.ReplaceAll(pattern, " ", `\ `) + ") " + steps + " ;;\n" + f.cases
	return f
}

// install makes this the kubectl of the next commands.
func (f *fake) install() {
	withKubectl(f.T, `echo "$*" >>`+f.folder+"/calls\ncase \"$*\" in\n"+f.cases+"esac\n")
}

// expect compares all that a command prints. The text begins with a line break.
func (f *fake) expect(line string, wantCode int, want string) {
	f.Helper()
	f.install()
	var out strings.Builder
	if code := run(context.Background(), strings.Fields(line), &out, &out); code != wantCode || "\n"+out.String() != want {
		f.Errorf("%s gives %d and:\n%s\nwant %d and:%s", line, code, out.String(), wantCode, want)
	}
}

// expectCalls compares the calls that begin with a verb.
func (f *fake) expectCalls(verb string, want ...string) {
	f.Helper()
	log, _ := os.ReadFile(f.folder + "/calls")
	var got []string
	for _, call := range strings.Split(string(log), "\n") {
		if strings.HasPrefix(call, verb) {
			got = append(got, call)
		}
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		f.Errorf("calls:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

const healthy = "a holder and two standbys"

func lease(renewed string) object {
	return items(object{
		"metadata": object{"namespace": "holdfast-system"},
		"spec":     object{"holderIdentity": "operator-1_abc", "renewTime": "2027-01-01T" + renewed + ".000000Z"},
	})
}
