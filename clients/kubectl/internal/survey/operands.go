package survey

import (
	"fmt"
	"slices"
	"strings"
)

// Operands checks the words after a command. Its usage is such as "hand-over LOCK [POD]".
func Operands(words []string, usage string) error {
	names := strings.Fields(usage)[1:]
	switch {
	case len(words) > len(names):
		return fmt.Errorf("%q is one word too many; write kubectl holdfast %s", words[len(names)], usage)
	case len(words) < len(names) && !strings.HasPrefix(names[len(words)], "["):
		return fmt.Errorf("%s is missing; write kubectl holdfast %s", names[len(words)], usage)
	case slices.Contains(words, ""):
		// An unset variable of a script must not select everything, or let the command choose.
		return fmt.Errorf("%s is empty; write kubectl holdfast %s", names[slices.Index(words, "")], usage)
	}
	return nil
}
