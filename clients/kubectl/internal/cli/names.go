package cli

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// ResourceName is a parsed operand of the form NAME, TYPE/NAME or NAMESPACE/NAME.
type ResourceName struct {
	Scope cluster.Scope
	// Kind is empty unless the operand has the form TYPE/NAME.
	Kind, Name string
}

var kindByShortName = map[string]string{
	"po": "Pod", "deploy": "Deployment", "sts": "StatefulSet", "ds": "DaemonSet", "rs": "ReplicaSet", "cj": "CronJob", "dlock": cluster.LockKind,
}

// resolveKind returns which of the kinds a kubectl resource type such as dlock or Deployments.v1.apps refers to, or "".
func resolveKind(word string, kinds []string) string {
	word, _, _ = strings.Cut(strings.ToLower(word), ".")
	for _, kind := range kinds {
		if kindByShortName[word] == kind || strings.TrimSuffix(word, "s") == strings.ToLower(kind) {
			return kind
		}
	}
	return ""
}

// ParseName parses an operand. The part before a slash is a type if it refers to one of the kinds, and a namespace
// otherwise.
func ParseName(input string, scope cluster.Scope, kinds ...string) ResourceName {
	first, rest, hasSlash := strings.Cut(input, "/")
	if !hasSlash || first == "" {
		return ResourceName{scope, "", strings.TrimPrefix(input, "/")}
	} else if kind := resolveKind(first, kinds); kind != "" {
		return ResourceName{scope, kind, rest}
	}
	return ResourceName{cluster.Scope{Namespace: first}, "", rest}
}

// ParseInOneScope parses operands and returns their common scope, or the given scope if there are none. It fails if
// they are in different namespaces.
func ParseInOneScope(operands []string, scope cluster.Scope, parse func(string) (ResourceName, error)) (names []ResourceName, _ cluster.Scope, _ error) {
	for _, input := range operands {
		name, err := parse(input)
		if err != nil {
			return nil, scope, err
		} else if len(names) > 0 && name.Scope != scope {
			return nil, scope, fmt.Errorf("%s and %s are in different namespaces; run the command for each", operands[0], input)
		}
		names, scope = append(names, name), name.Scope
	}
	return names, scope, nil
}

// ParsePodName returns NAME for both NAME and pod/NAME.
func ParsePodName(input string) string {
	if name := ParseName(input, cluster.Scope{}, "Pod"); name.Kind != "" && name.Name != "" {
		return name.Name
	}
	return input
}

// StartsWithResourceType reports whether the operands have the form TYPE NAME..., where TYPE refers to one of the
// kinds.
func StartsWithResourceType(operands []string, kinds ...string) bool {
	return len(operands) > 1 && !strings.Contains(operands[0], "/") && resolveKind(operands[0], kinds) != ""
}

// JoinTypeAndNames rewrites TYPE NAME... as TYPE/NAME...
func JoinTypeAndNames(operands []string, kinds ...string) (joined []string) {
	if !StartsWithResourceType(operands, kinds...) {
		return operands
	}
	for _, name := range operands[1:] {
		joined = append(joined, operands[0]+"/"+name)
	}
	return joined
}

// TrimLockResourceType drops the first operand if it is a name of the DistributedLock resource type, such as dlock in
// "dlock pay". It does so only if there are more than maxArgs operands.
func TrimLockResourceType(operands []string, maxArgs int) []string {
	if len(operands) > maxArgs && StartsWithResourceType(operands, cluster.LockKind) {
		return operands[1:]
	}
	return operands
}

// ArgCountBetween returns a validator for the number of operands. It also rejects an empty operand, so that an unset
// shell variable does not make the command fall back on a default.
func ArgCountBetween(minArgs, maxArgs int) cobra.PositionalArgs {
	return func(command *cobra.Command, operands []string) error {
		switch operands = TrimLockResourceType(operands, maxArgs); {
		case len(operands) > maxArgs:
			return fmt.Errorf("%q is one word too many; write %s", operands[maxArgs], command.UseLine())
		case len(operands) < minArgs || slices.Contains(operands, ""):
			return fmt.Errorf("a name is missing; write %s", command.UseLine())
		}
		return nil
	}
}

// LabelSelector is the value of the -l flag. Without that flag, everything matches.
type LabelSelector struct{ labels.Selector }

// AddSelectorFlag adds the -l flag to a command. pluralNoun names the selected objects in the help text, such as
// "locks".
func AddSelectorFlag(command *cobra.Command, pluralNoun string) *LabelSelector {
	s := &LabelSelector{labels.Everything()}
	command.Flags().FuncP("selector", "l", "Only the "+pluralNoun+" whose labels match this `selector`", func(input string) (err error) {
		s.Selector, err = labels.Parse(input)
		return err
	})
	return s
}

// SelectorOrNamesArgs returns a validator that accepts either -l or names, but not both. With isRequired, one of them
// must be given.
func (s *LabelSelector) SelectorOrNamesArgs(isRequired bool) cobra.PositionalArgs {
	return func(command *cobra.Command, operands []string) error {
		if !s.Empty() && len(operands) > 0 {
			return errors.New("write either names or -l")
		} else if s.Empty() && isRequired {
			return ArgCountBetween(1, math.MaxInt)(command, operands)
		}
		return ArgCountBetween(0, math.MaxInt)(command, operands)
	}
}

// Selects reports whether the labels of an object match.
func (s *LabelSelector) Selects(object cluster.Metadata) bool {
	return s.Matches(labels.Set(object.Labels))
}

// FilterLocks returns the locks whose labels match.
func (s *LabelSelector) FilterLocks(all []cluster.Lock) []cluster.Lock {
	return slices.DeleteFunc(slices.Clone(all), func(lock cluster.Lock) bool { return !s.Selects(lock.Metadata) })
}
