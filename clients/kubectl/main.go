// Command kubectl-holdfast is the kubectl plugin "kubectl holdfast". It connects to the cluster with kubectl's own
// libraries.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"k8s.io/klog/v2"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/inspect"
	"holdfast.dev/kubectl-holdfast/internal/keys"
	"holdfast.dev/kubectl-holdfast/internal/steer"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/ui"
	"holdfast.dev/kubectl-holdfast/internal/upgrade"
)

// version is the plugin's version. The script "release" overrides this default of development builds.
var version = "0.1.0-SNAPSHOT"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	// The first signal cancels ctx so that the command can clean up. A second one kills the process.
	context.AfterFunc(ctx, stop)
	// Ignore SIGPIPE, or a reader such as head could kill the process in the middle of a change.
	signal.Ignore(syscall.SIGPIPE)
	arguments := os.Args[1:]
	// kubectl runs an executable of this name to get shell completions for the plugin.
	if strings.HasPrefix(filepath.Base(os.Args[0]), "kubectl_complete-") {
		arguments = append([]string{cobra.ShellCompRequestCmd}, arguments...)
	}
	code := run(ctx, survey.SystemClock{}, arguments, os.Stdout, os.Stderr)
	klog.Flush()
	os.Exit(code)
}

// run executes the command line, and returns the exit code. That is 1 after an error, unless the error has an ExitCode
// method.
func run(ctx context.Context, clock survey.Clock, arguments []string, out, errOut io.Writer) int {
	root := &cobra.Command{
		Use:           "kubectl-holdfast",
		Short:         "Show and steer the locks of Holdfast",
		Version:       version,
		Annotations:   map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl holdfast"},
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetOut(out)
	root.SetErr(errOut)
	root.SetVersionTemplate("kubectl-holdfast {{.Version}}\n")
	session := cli.NewSession(root, clock)
	root.AddCommand(
		inspect.NewStatusCommand(session), inspect.NewWhyCommand(session), inspect.NewHistoryCommand(session), inspect.NewCheckCommand(session),
		steer.NewHandOverCommand(session), steer.NewPauseCommand(session), steer.NewResumeCommand(session),
		keys.NewKeysCommand(session), keys.NewKeyCommand(session), keys.NewRevokeCommand(session), ui.Command(session), upgrade.NewCommand(session),
		&cobra.Command{
			Use:   "version",
			Short: "Print the version of this plugin",
			Args:  cobra.NoArgs,
			Run:   func(command *cobra.Command, _ []string) { command.Println("kubectl-holdfast", version) },
		})
	cli.ConfigureHelp(root)
	root.SetArgs(arguments)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return 0
	}
	fmt.Fprintf(session.TerminalWriter(errOut), "error: %s\n", strings.TrimSpace(err.Error()))
	if coded, ok := err.(interface{ ExitCode() int }); ok {
		return coded.ExitCode()
	}
	return 1
}
