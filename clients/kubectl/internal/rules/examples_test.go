package rules

import (
	"encoding/json"
	"math/rand"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

type examples struct {
	Now   time.Time
	Spans []struct {
		Seconds int64
		Text    string
	}
	Locks []struct {
		Name string
		LockSnapshot
		Want Assessment
	}
	Moves []struct {
		Name  string
		Turns []TermWithGap
		Want  []ShardMove
	}
	Turns []struct {
		Name string
		Lock cluster.Lock
		Want []TermWithGap
	}
}

func readFile(t *testing.T, path string) []byte {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func readExamples(t *testing.T) (all examples) {
	if err := json.Unmarshal(readFile(t, "../../testdata/examples.json"), &all); err != nil {
		t.Fatal(err)
	}
	return all
}

func assertEqual(t *testing.T, name string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		gotText, _ := json.Marshal(got)
		wantText, _ := json.Marshal(want)
		t.Errorf("%s:\n got %s\nwant %s", name, gotText, wantText)
	}
}

func TestExamples(t *testing.T) {
	all := readExamples(t)
	if len(all.Spans) == 0 || len(all.Locks) == 0 || len(all.Turns) == 0 || len(all.Moves) == 0 {
		t.Fatal("a kind of examples is missing")
	}
	for _, example := range all.Spans {
		assertEqual(t, example.Text, FormatDuration(time.Duration(example.Seconds)*time.Second), example.Text)
	}
	for _, example := range all.Locks {
		assertEqual(t, example.Name, Assess(example.LockSnapshot, all.Now), example.Want)
	}
	for _, example := range all.Turns {
		assertEqual(t, example.Name, TermHistory(example.Lock), example.Want)
	}
	for _, example := range all.Moves {
		assertEqual(t, example.Name, GroupShardMoves(example.Turns), example.Want)
	}
}

func TestFormatNumberInTheMessagesOfPodsChangesNoAssessment(t *testing.T) {
	flags := regexp.MustCompile(`^(ready for \d+ shards; )?((with holdfast-run|without a worker|short of CPU|failing|never asked|asking|with handOverTimeout), )*`)
	all := readExamples(t)
	for _, example := range all.Locks {
		for _, pod := range example.Pods {
			for i, condition := range pod.Status.Conditions {
				if strings.HasPrefix(condition.Type, "holdfast.dev/") {
					pod.Status.Conditions[i].Message = flags.ReplaceAllString(condition.Message, "${0}settings 0123abcd, format 8, ")
				}
			}
		}
		assertEqual(t, example.Name, Assess(example.LockSnapshot, all.Now), example.Want)
	}
}

func TestEachReasonOfAPodHasAnExample(t *testing.T) {
	var shown []string
	for _, example := range readExamples(t).Locks {
		for _, pod := range example.Pods {
			shown = append(shown, string(pod.LockCondition(example.Lock.Metadata.Name).Reason))
		}
	}
	source := readFile(t, "../../../../contract/src/main/java/dev/holdfast/contract/ConditionReasons.java")
	reasons := regexp.MustCompile(`String \w+ = "(\w+)"`).FindAllSubmatch(source, -1)
	if len(reasons) < 5 {
		t.Fatalf("ConditionReasons.java seems to have only %d reasons", len(reasons))
	}
	for _, reason := range reasons {
		if !slices.Contains(shown, string(reason[1])) {
			t.Errorf("no pod in testdata/examples.json has the reason %s; add one, and a rule", reason[1])
		}
	}
}

// Combines the locks and pods of different examples, as lists that were read at different moments do.
func TestAnyPodsGiveOneAnswerThatHidesNoFault(t *testing.T) {
	all := readExamples(t)
	var pods []cluster.Pod
	for _, example := range all.Locks {
		pods = append(pods, example.Pods...)
	}
	for seed := range int64(3000) {
		random := rand.New(rand.NewSource(seed))
		snapshot := all.Locks[random.Intn(len(all.Locks))].LockSnapshot
		snapshot.Pods, snapshot.PodsUnknown = nil, false
		for i := range random.Intn(5) {
			pod := pods[random.Intn(len(pods))]
			pod.Metadata.Name = "pay-" + string(rune('a'+i))
			snapshot.Pods = append(snapshot.Pods, pod)
		}
		got := Assess(snapshot, all.Now)
		slices.Reverse(snapshot.Pods)
		if !reflect.DeepEqual(got, Assess(snapshot, all.Now)) {
			t.Errorf("seed %d: the order of the pods matters", seed)
		}
		hasSickHolder := slices.ContainsFunc(got.Pods, func(v PodVerdict) bool { return v.State == PodHolding && v.NeedsAttention })
		if got.Group != Healthy && got.Why == "" || got.Group == Healthy && hasSickHolder && !snapshot.Lock.IsMutex() {
			t.Errorf("seed %d: %+v", seed, got)
		}
	}
}
