package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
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
