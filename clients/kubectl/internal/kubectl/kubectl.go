// Package kubectl runs kubectl with the options that the user gave to the plugin.
package kubectl

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// Help describes the options of Declare.
const Help = "-n, -A, --context, --kubeconfig, --as and the other global options are those of kubectl.\n"

// timeout leaves time for a login in the browser.
const timeout = 2 * time.Minute

// Client calls kubectl. It is safe for concurrent use once the options are parsed.
type Client struct {
	// Namespace is empty for the namespace of the context.
	Namespace     string
	AllNamespaces bool

	passed []string
}

// Declare adds the options that select a cluster, a user and namespaces.
func (c *Client) Declare(options *flag.FlagSet) {
	for _, name := range []string{"n", "namespace"} {
		options.StringVar(&c.Namespace, name, "", "")
	}
	for _, name := range []string{"A", "all-namespaces"} {
		options.BoolVar(&c.AllNamespaces, name, false, "")
	}
	for _, name := range []string{
		"as", "as-group", "as-uid", "cache-dir", "certificate-authority", "client-certificate", "client-key", "cluster",
		"context", "kubeconfig", "request-timeout", "server", "tls-server-name", "token", "user",
	} {
		options.Func(name, "", c.pass(name))
	}
	options.Func("s", "", c.pass("server"))
	options.BoolFunc("insecure-skip-tls-verify", "", c.pass("insecure-skip-tls-verify"))
}

func (c *Client) pass(name string) func(string) error {
	return func(value string) error {
		c.passed = append(c.passed, "--"+name+"="+value)
		return nil
	}
}

// Run calls kubectl. Unless they are nil, it sends input as JSON, and reads the JSON that kubectl prints into result.
func (c *Client) Run(input, result any, arguments ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	command := exec.CommandContext(ctx, "kubectl", append(arguments, c.passed...)...)
	// A program for the login may outlive kubectl, and keep its output open.
	command.WaitDelay = time.Second
	if input != nil {
		text, err := json.Marshal(input)
		if err != nil {
			return err
		}
		command.Stdin = bytes.NewReader(text)
	}
	var stdout, stderr bytes.Buffer
	command.Stdout, command.Stderr = &stdout, &stderr

	err := command.Run()
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return errors.New("kubectl is not on the PATH; install it")
	case ctx.Err() != nil:
		return fmt.Errorf("kubectl %s got no answer within %v", arguments[0], timeout)
	case err != nil && stderr.Len() > 0:
		return errors.New(strings.TrimSpace(stderr.String()))
	case err != nil:
		// Does not wrap the error, because kubectl's exit code is not the plugin's.
		return fmt.Errorf("kubectl %s: %v", arguments[0], err)
	case result == nil:
		return nil
	}
	if err := json.Unmarshal(stdout.Bytes(), result); err != nil {
		return fmt.Errorf("the answer of kubectl %s cannot be read: %w", arguments[0], err)
	}
	return nil
}

// HasReason reports whether the API server refused a call for this reason, such as NotFound or Conflict.
func HasReason(err error, reason string) bool {
	return err != nil && strings.Contains(err.Error(), "Error from server ("+reason+")")
}

// LacksRight reports whether the user may not make a call. A policy or a quota also answers Forbidden, but in other words.
func LacksRight(err error) bool {
	return err != nil && strings.Contains(err.Error(), "is forbidden: User ")
}
