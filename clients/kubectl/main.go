// Command kubectl-holdfast is the plugin "kubectl holdfast". It calls only kubectl, so it has the login, the rights and
// the cluster of whoever runs it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"holdfast.dev/kubectl-holdfast/internal/check"
	"holdfast.dev/kubectl-holdfast/internal/inspect"
	"holdfast.dev/kubectl-holdfast/internal/keys"
	"holdfast.dev/kubectl-holdfast/internal/kubectl"
	"holdfast.dev/kubectl-holdfast/internal/steer"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
	"holdfast.dev/kubectl-holdfast/internal/ui"
	"holdfast.dev/kubectl-holdfast/internal/upgrade"
)

// A command is the word after "kubectl holdfast".
type command interface {
	Name() string
	Summary() string
	Help() string
	// Declare adds the command's own options.
	Declare(options *flag.FlagSet)
	// Run ends soon after ctx does. An error with the method ExitCode chooses the exit code; any other gives 1.
	Run(ctx context.Context, client *kubectl.Client, arguments []string, out io.Writer) error
}

// clock is a variable for the sake of tests.
var clock survey.Clock = survey.SystemClock{}

func commands() []command {
	return []command{
		&inspect.Status{Clock: clock},
		&inspect.Why{Clock: clock},
		&inspect.History{Clock: clock},
		&check.Command{Clock: clock},
		&steer.HandOver{Clock: clock},
		&steer.Pause{Clock: clock},
		&steer.Resume{Clock: clock},
		&keys.List{Clock: clock},
		&keys.One{Clock: clock},
		&ui.Command{},
		&upgrade.Command{},
		versionCommand{},
	}
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	// The first signal lets a command clean up. The second one ends the process.
	context.AfterFunc(ctx, stop)
	// Otherwise a reader such as head would end the process in the middle of a change.
	signal.Ignore(syscall.SIGPIPE)
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

func run(ctx context.Context, arguments []string, out, errOut io.Writer) int {
	err := dispatch(ctx, arguments, printable{out})
	if err == nil {
		return 0
	}
	fmt.Fprintf(printable{errOut}, "error: %v\n", err)
	if coded, ok := err.(interface{ ExitCode() int }); ok {
		return coded.ExitCode()
	}
	return 1
}

// dispatch accepts kubectl's options before and after the command's name.
func dispatch(ctx context.Context, arguments []string, out io.Writer) error {
	if slices.Equal(arguments, []string{"--version"}) {
		arguments = []string{"version"}
	}
	client := &kubectl.Client{}
	options := flag.NewFlagSet("kubectl holdfast", flag.ContinueOnError)
	options.SetOutput(io.Discard)
	client.Declare(options)

	err := options.Parse(separate(options, arguments))
	// As they were typed, because the command's own options are not declared yet.
	words := arguments[len(arguments)-options.NArg():]
	switch {
	case err != nil && !errors.Is(err, flag.ErrHelp):
		return fmt.Errorf("%w; see kubectl holdfast help", err)
	case err != nil || len(words) == 0 || len(words) == 1 && words[0] == "help":
		printHelp(out)
		return nil
	case words[0] == "help":
		words = []string{words[1], "--help"}
	}
	var names []string
	for _, command := range commands() {
		if names = append(names, command.Name()); command.Name() != words[0] {
			continue
		}
		command.Declare(options)
		operands, err := parseAll(options, separate(options, words[1:]))
		if errors.Is(err, flag.ErrHelp) {
			fmt.Fprint(out, command.Help(), "\n", kubectl.Help)
			return nil
		} else if err != nil {
			return fmt.Errorf("%w; see kubectl holdfast help %s", err, command.Name())
		}
		return command.Run(ctx, client, operands, out)
	}
	if nearest := text.Nearest(words[0], names); nearest != "" {
		return fmt.Errorf("there is no command %q; did you mean %s?", words[0], nearest)
	}
	return fmt.Errorf("there is no command %q; see kubectl holdfast help", words[0])
}

// separate writes -nshop as -n=shop, which the package flag understands.
func separate(options *flag.FlagSet, words []string) []string {
	takesValue := func(name string) bool {
		option := options.Lookup(name)
		if option == nil {
			return false
		}
		_, isSwitch := option.Value.(interface{ IsBoolFlag() bool })
		return !isSwitch
	}
	words = slices.Clone(words)
	for i := 0; i < len(words); i++ {
		word := words[i]
		name, _, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
		switch {
		case word == "--" || strings.HasPrefix(word, "-") && takesValue(name) && !hasValue:
			i++ // The next word is no option.
		case len(word) > 2 && word[0] == '-' && options.Lookup(name) == nil && takesValue(word[1:2]):
			words[i] = word[:2] + "=" + word[2:]
		}
	}
	return words
}

// parseAll also reads options that follow an operand, as kubectl does. It returns the operands.
func parseAll(options *flag.FlagSet, words []string) ([]string, error) {
	var operands []string
	for {
		if err := options.Parse(words); err != nil || options.NArg() == 0 {
			return operands, err
		}
		operands = append(operands, options.Arg(0))
		words = options.Args()[1:]
	}
}

func printHelp(out io.Writer) {
	fmt.Fprint(out, "usage: kubectl holdfast COMMAND [OPTION]...\n\n")
	for _, command := range commands() {
		fmt.Fprintf(out, "  %-14s %s\n", command.Name(), command.Summary())
	}
	fmt.Fprintf(out, "  %-14s %s\n\n%s", "help COMMAND", "shows the options of a command", kubectl.Help)
}
