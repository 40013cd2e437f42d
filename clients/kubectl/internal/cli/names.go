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

// Name is an operand of the form NAME, TYPE/NAME or NAMESPACE/NAME.
type Name struct {
	Scope cluster.Scope
	// Kind is empty unless the operand has a type.
	Kind, Name string
}

var shortNames = map[string]string{
	"po": "Pod", "deploy": "Deployment", "sts": "StatefulSet", "ds": "DaemonSet", "rs": "ReplicaSet", "cj": "CronJob", "dlock": cluster.LockKind,
}

// kindOf returns the one of the kinds that kubectl understands by a word such as dlock or Deployments.v1.apps, or "".
func kindOf(word string, kinds []string) string {
	word, _, _ = strings.Cut(strings.ToLower(word), ".")
	for _, kind := range kinds {
		if shortNames[word] == kind || strings.TrimSuffix(word, "s") == strings.ToLower(kind) {
			return kind
		}
	}
	return ""
}

// ParseName takes the word before a slash for a namespace, unless it means one of the kinds.
func ParseName(typed string, scope cluster.Scope, kinds ...string) Name {
	first, rest, hasSlash := strings.Cut(typed, "/")
	if !hasSlash || first == "" {
		return Name{scope, "", strings.TrimPrefix(typed, "/")}
	} else if kind := kindOf(first, kinds); kind != "" {
		return Name{scope, kind, rest}
	}
	return Name{cluster.Scope{Namespace: first}, "", rest}
}

// InOneScope parses operands, and returns their common scope. Without operands, that is the given one.
func InOneScope(operands []string, scope cluster.Scope, parse func(string) (Name, error)) (names []Name, _ cluster.Scope, _ error) {
	for _, typed := range operands {
		name, err := parse(typed)
		if err != nil {
			return nil, scope, err
		} else if len(names) > 0 && name.Scope != scope {
			return nil, scope, fmt.Errorf("%s and %s are in different namespaces; run the command for each", operands[0], typed)
		}
		names, scope = append(names, name), name.Scope
	}
	return names, scope, nil
}

// PodName accepts NAME and pod/NAME.
func PodName(typed string) string {
	if name := ParseName(typed, cluster.Scope{}, "Pod"); name.Kind != "" && name.Name != "" {
		return name.Name
	}
	return typed
}

// HasType reports whether the operands have the form TYPE NAME..., with one of the kinds.
func HasType(operands []string, kinds ...string) bool {
	return len(operands) > 1 && !strings.Contains(operands[0], "/") && kindOf(operands[0], kinds) != ""
}

// JoinType rewrites TYPE NAME... as TYPE/NAME...
func JoinType(operands []string, kinds ...string) (joined []string) {
	if !HasType(operands, kinds...) {
		return operands
	}
	for _, name := range operands[1:] {
		joined = append(joined, operands[0]+"/"+name)
	}
	return joined
}

// WithoutLockType removes a type before the name of a lock, if there are more operands than a command takes.
func WithoutLockType(operands []string, most int) []string {
	if len(operands) > most && HasType(operands, cluster.LockKind) {
		return operands[1:]
	}
	return operands
}

// Operands checks their number. It refuses an empty one, because an unset variable must not let the command choose.
func Operands(least, most int) cobra.PositionalArgs {
	return func(command *cobra.Command, operands []string) error {
		switch operands = WithoutLockType(operands, most); {
		case len(operands) > most:
			return fmt.Errorf("%q is one word too many; write %s", operands[most], command.UseLine())
		case len(operands) < least || slices.Contains(operands, ""):
			return fmt.Errorf("a name is missing; write %s", command.UseLine())
		}
		return nil
	}
}

// Selector is the option -l. Without it, everything matches.
type Selector struct{ labels.Selector }

// AddSelector adds the option to a command.
func AddSelector(command *cobra.Command, what string) *Selector {
	s := &Selector{labels.Everything()}
	command.Flags().FuncP("selector", "l", "Only the "+what+" whose labels match this `selector`", func(typed string) (err error) {
		s.Selector, err = labels.Parse(typed)
		return err
	})
	return s
}

// OrNames accepts either the selector or names.
func (s *Selector) OrNames(needsOne bool) cobra.PositionalArgs {
	return func(command *cobra.Command, operands []string) error {
		if !s.Empty() && len(operands) > 0 {
			return errors.New("write either names or -l")
		} else if s.Empty() && needsOne {
			return Operands(1, math.MaxInt)(command, operands)
		}
		return Operands(0, math.MaxInt)(command, operands)
	}
}

// Selects reports whether the labels of an object match.
func (s *Selector) Selects(object cluster.Metadata) bool { return s.Matches(labels.Set(object.Labels)) }

// Locks returns those that match.
func (s *Selector) Locks(all []cluster.Lock) []cluster.Lock {
	return slices.DeleteFunc(slices.Clone(all), func(lock cluster.Lock) bool { return !s.Selects(lock.Metadata) })
}
