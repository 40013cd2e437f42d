package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"

	"holdfast.dev/kubectl-holdfast/internal/kubectl"
)

// version is that of a build from git. The script release sets another.
var version = "0.1.0-SNAPSHOT"

type versionCommand struct{}

func (versionCommand) Name() string          { return "version" }
func (versionCommand) Summary() string       { return "prints the version of this plugin" }
func (versionCommand) Help() string          { return "usage: kubectl holdfast version\n" }
func (versionCommand) Declare(*flag.FlagSet) {}

func (versionCommand) Run(_ context.Context, _ *kubectl.Client, arguments []string, out io.Writer) error {
	if len(arguments) > 0 {
		return errors.New("this command takes no arguments; write kubectl holdfast version")
	}
	_, err := fmt.Fprintln(out, "kubectl-holdfast", version)
	return err
}
