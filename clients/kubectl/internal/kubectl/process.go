package kubectl

import (
	"context"
	"os/exec"
	"slices"
	"time"
)

// Process prepares a kubectl that runs until ctx ends.
func (c *Client) Process(ctx context.Context, arguments ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, "kubectl", slices.Concat(arguments, c.passed)...)
	// A program for the login may outlive kubectl, and keep its output open.
	command.WaitDelay = time.Second
	return command
}
