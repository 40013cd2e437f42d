// Package cli has what all commands share: kubectl's global flags, resource names, output formats and shell completion.
package cli

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	_ "k8s.io/client-go/plugin/pkg/client/auth" // For a kubeconfig with an auth-provider.
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/klog/v2"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

// Session is the state of one run of the plugin. API and Scope are valid only inside a function passed to
// WithConnection.
type Session struct {
	API   cluster.API
	Scope cluster.Scope
	Clock survey.Clock
	// Out is standard output for messages, filtered by TerminalWriter. RawOut is unfiltered, for data.
	Out, RawOut io.Writer

	config *genericclioptions.ConfigFlags
	// connectionFlags has kubectl's flags that select a cluster and a user.
	connectionFlags *pflag.FlagSet
}

// NewSession creates the session, and adds kubectl's global flags to the root command.
func NewSession(root *cobra.Command, clock survey.Clock) *Session {
	s := &Session{
		Clock:           clock,
		RawOut:          root.OutOrStdout(),
		config:          genericclioptions.NewConfigFlags(true).WithDeprecatedPasswordFlag(),
		connectionFlags: pflag.NewFlagSet("", pflag.ContinueOnError),
	}
	s.Out = s.TerminalWriter(s.RawOut)
	s.config.AddFlags(s.connectionFlags)
	flags := root.PersistentFlags()
	flags.AddFlagSet(s.connectionFlags)
	flags.BoolVarP(&s.Scope.All, "all-namespaces", "A", false, "Look in all namespaces")
	var logging flag.FlagSet
	klog.InitFlags(&logging)
	flags.AddGoFlag(logging.Lookup("v"))
	flags.AddGoFlag(logging.Lookup("vmodule"))
	s.registerFlagCompletions(root)
	return s
}

// WithConnection returns a function for cobra.Command.RunE that connects to the cluster and then calls run.
func (s *Session) WithConnection(run func(ctx context.Context, operands []string) error) func(*cobra.Command, []string) error {
	return func(command *cobra.Command, operands []string) error {
		if err := s.connect(command.Context()); err != nil {
			return err
		}
		return run(command.Context(), operands)
	}
}

func (s *Session) connect(ctx context.Context) error {
	config, err := s.config.ToRESTConfig()
	if err == nil {
		s.Scope.Namespace, _, err = s.config.ToRawKubeConfigLoader().Namespace()
	}
	if err == nil {
		s.API, err = cluster.Connect(ctx, config)
	}
	return err
}

// ClusterName returns the name by which the user knows the cluster, which is usually that of a context.
func (s *Session) ClusterName() string {
	return cmp.Or(*s.config.APIServer, *s.config.ClusterName, *s.config.Context, s.kubeconfig().CurrentContext)
}

// kubeconfig returns the user's kubeconfig, or an empty one if it cannot be read. connect reports that error.
func (s *Session) kubeconfig() clientcmdapi.Config {
	config, _ := s.config.ToRawKubeConfigLoader().RawConfig()
	return config
}

// ReadLock resolves a lock name that the user has typed. It returns the lock, and a snapshot of its namespace with all
// locks and the other resources that parts selects.
func (s *Session) ReadLock(input string, parts ...survey.Resource) (*survey.Survey, cluster.Lock, error) {
	name, err := s.ResolveLockName(input)
	if err != nil {
		return nil, cluster.Lock{}, err
	}
	read, err := survey.Read(s.API, s.Clock, name.Scope, parts...)
	if err != nil {
		return nil, cluster.Lock{}, err
	}
	lock, err := read.FindLock(name.Name)
	return read, lock, err
}

// ResolveLockName parses the name of a lock. With -A, it searches all namespaces for the lock.
func (s *Session) ResolveLockName(input string) (ResourceName, error) {
	name := ParseName(input, s.Scope, cluster.LockKind)
	if !name.Scope.All {
		return name, nil
	}
	all, err := survey.Read(s.API, s.Clock, name.Scope)
	if err != nil {
		return name, err
	}
	lock, err := all.FindLock(name.Name)
	name.Scope = cluster.Scope{Namespace: lock.Metadata.Namespace}
	return name, err
}

// RunPerLock configures a command to call run for each lock that its operands or -l select. Like kubectl, it continues
// after a failure.
func (s *Session) RunPerLock(command *cobra.Command, run func(ctx context.Context, input string) error) *cobra.Command {
	selector := AddSelectorFlag(command, "locks")
	command.Args = selector.SelectorOrNamesArgs(true)
	command.ValidArgsFunction = s.CompletionFunc(s.LockNames)
	command.RunE = s.WithConnection(func(ctx context.Context, operands []string) error {
		return s.ForEachLock(ctx, selector, JoinTypeAndNames(operands, cluster.LockKind), run)
	})
	return command
}

// ForEachLock calls run for each of the names or, without names, for each lock that matches the selector.
func (s *Session) ForEachLock(ctx context.Context, selector *LabelSelector, names []string, run func(context.Context, string) error) error {
	if len(names) == 0 {
		all, err := survey.Read(s.API, s.Clock, s.Scope)
		if err != nil {
			return err
		}
		for _, lock := range selector.FilterLocks(all.Locks) {
			names = append(names, lock.String())
		}
		// Fail if no lock matches. Otherwise the command "pause" would exit with code 0 without pausing anything.
		if len(names) == 0 {
			return fmt.Errorf("no lock in %s matches %v", all.ScopeDescription(), selector)
		}
	}
	var failures []error
	for _, name := range names {
		if failures = append(failures, run(ctx, name)); errors.Is(failures[len(failures)-1], cluster.ErrInterrupted) {
			break
		}
	}
	return errors.Join(failures...)
}
