package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// ConfigureHelp sets up help and usage errors. Only the root command's help lists the many global flags.
func ConfigureHelp(root *cobra.Command) {
	root.SetUsageTemplate(strings.Replace(root.UsageTemplate(), "{{.InheritedFlags.FlagUsages | trimTrailingWhitespaces}}",
		"  -n, -A, --context, --as, -v and the others are those of kubectl. See kubectl holdfast help", 1))
	root.SetFlagErrorFunc(func(command *cobra.Command, err error) error {
		return fmt.Errorf("%w; see %s --help", err, command.CommandPath())
	})
	// Make "help" fail for an unknown command. By default, Cobra exits with code 0.
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"})
	help.Args = func(_ *cobra.Command, operands []string) error {
		_, _, err := root.Find(operands)
		return err
	}
}

// NormalizeArgs rewrites command lines that older plugin releases accept but Cobra does not: a long flag with one dash
// (-namespace), a short flag with two (--n), and flags that follow "-- KEY".
func NormalizeArgs(root *cobra.Command, words []string) []string {
	if len(words) > 0 && strings.HasPrefix(words[0], cobra.ShellCompRequestCmd) {
		return words
	}
	root.InitDefaultHelpFlag()
	known := map[string]*pflag.Flag{}
	for _, command := range append(slices.Clone(root.Commands()), root) {
		command.LocalFlags().VisitAll(func(option *pflag.Flag) { known[option.Name], known[option.Shorthand] = option, option })
	}
	delete(known, "")
	normal, escaped := []string{}, []string{}
	for i := 0; i < len(words); i++ {
		word, hasNext := words[i], i+1 < len(words)
		name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
		option, isOption := known[name], len(word) > 1 && word[0] == '-'
		switch {
		case word == "--" && hasNext:
			i++
			escaped = append(escaped, words[i])
		case !isOption && len(escaped) > 0:
			escaped = append(escaped, word)
		case !isOption || option == nil:
			normal = append(normal, word)
		case hasValue:
			normal = append(normal, "--"+option.Name+"="+value)
		case option.NoOptDefVal == "" && hasNext:
			i++
			normal = append(normal, "--"+option.Name+"="+words[i])
		default:
			normal = append(normal, "--"+option.Name)
		}
	}
	if len(escaped) == 0 {
		return normal
	}
	return slices.Concat(normal, []string{"--"}, escaped)
}
