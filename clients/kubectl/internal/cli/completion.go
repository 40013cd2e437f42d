package cli

import (
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast.dev/kubectl-holdfast/internal/text"
)

// completionTimeout limits shell completion, so that an unresponsive cluster does not block the shell.
const completionTimeout = 5 * time.Second

// A CompletionSource returns the candidate names for shell completion. operands are the positional arguments typed so
// far. word is the partial argument under the cursor, with any TYPE/ or NAMESPACE/ prefix already parsed.
type CompletionSource func(operands []string, word ResourceName) []string

// CompletionFunc returns a shell completion function that queries the cluster. Like kubectl, it ignores errors.
func (s *Session) CompletionFunc(candidates CompletionSource) cobra.CompletionFunc {
	return func(command *cobra.Command, operands []string, input string) (matches []string, _ cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(command.Context(), completionTimeout)
		defer cancel()
		if s.connect(ctx) == nil {
			word := ParseName(input, s.Scope, slices.Collect(maps.Values(kindByShortName))...)
			for _, name := range candidates(operands, word) {
				if rest, matched := strings.CutPrefix(name, word.Name); matched && !slices.Contains(operands, input+rest) {
					matches = append(matches, text.SanitizeLine(input+rest))
				}
			}
		}
		slices.Sort(matches)
		return slices.Compact(matches), cobra.ShellCompDirectiveNoFileComp
	}
}

// LockNames is the CompletionSource for the names of locks.
func (s *Session) LockNames(_ []string, word ResourceName) (names []string) {
	locks, _ := s.API.Locks(word.Scope)
	for _, lock := range locks {
		names = append(names, lock.Metadata.Name)
	}
	return names
}

func (s *Session) registerFlagCompletions(root *cobra.Command) {
	for option, names := range map[string]func() iter.Seq[string]{
		"context": func() iter.Seq[string] { return maps.Keys(s.kubeconfig().Contexts) },
		"cluster": func() iter.Seq[string] { return maps.Keys(s.kubeconfig().Clusters) },
		"user":    func() iter.Seq[string] { return maps.Keys(s.kubeconfig().AuthInfos) },
	} {
		cobra.CheckErr(root.RegisterFlagCompletionFunc(option, func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return slices.Sorted(names()), cobra.ShellCompDirectiveNoFileComp
		}))
	}
	cobra.CheckErr(root.RegisterFlagCompletionFunc("namespace", s.CompletionFunc(func([]string, ResourceName) []string { return s.API.Namespaces() })))
}
