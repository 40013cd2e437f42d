package text

import (
	"math/rand"
	"strings"
	"testing"
)

func TestOneSlipOfTheFingerFindsTheName(t *testing.T) {
	names := []string{"invoices", "ledger", "payments"}
	for seed := range int64(500) {
		random := rand.New(rand.NewSource(seed))
		name := names[random.Intn(len(names))]
		i := random.Intn(len(name) - 1)
		typed := name[:i] + []string{name[i+1:], "x" + name[i:], "x" + name[i+1:], name[i+1:i+2] + name[i:i+1] + name[i+2:]}[random.Intn(4)]
		if got := ClosestMatch(typed, names); got != name {
			t.Errorf("seed %d: %q gives %q, want %q", seed, typed, got, name)
		}
	}
	if got := ClosestMatch("orders", names); got != "" {
		t.Errorf("orders gives %q", got)
	}
}

func TestTableHasOneLineForEachRowWhateverTheCellsHave(t *testing.T) {
	var out strings.Builder
	PrintTable(&out, "", [][]string{{"", "ä\u202e", "x\r\ny"}, {"", "abc", ""}})
	if want := "ä    x  y\nabc\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
