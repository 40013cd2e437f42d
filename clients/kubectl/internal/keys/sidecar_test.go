package keys

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"unicode"
)

func TestBashReadsEachPrintedKeyAsThatKey(t *testing.T) {
	random, alphabet := rand.New(rand.NewPCG(1, 2)), []rune("ax0ä \t\n\x1b\u200b\u202e\u00a0\"'\\$`!;&|*?~#(){}<>")
	var keys, words []string
	for range 500 {
		key := make([]rune, 1+random.IntN(6))
		for i := range key {
			key[i] = alphabet[random.IntN(len(alphabet))]
		}
		keys, words = append(keys, string(key)), append(words, quoteKeyIfNeeded(string(key)))
	}
	line := strings.Join(words, " ")
	if strings.ContainsFunc(line, func(r rune) bool { return !unicode.IsPrint(r) }) {
		t.Fatalf("a printed key has an invisible character: %q", line)
	}
	bash := exec.CommandContext(t.Context(), "bash", "-c", `printf '%s\0' `+line)
	bash.Dir, bash.Env = t.TempDir(), append(os.Environ(), "LC_ALL=C.UTF-8")
	output, err := bash.Output()
	if read := strings.Split(strings.TrimSuffix(string(output), "\x00"), "\x00"); err != nil || !slices.Equal(read, keys) {
		t.Fatalf("Bash has read %q instead of %q; error: %v", read, keys, err)
	}
}

func TestPrintedKeyWithNULDoesNotNameAShorterKey(t *testing.T) {
	if word := quoteKeyIfNeeded("a\x00b"); word != `$'a\\x00b'` {
		t.Fatal(word)
	}
}
