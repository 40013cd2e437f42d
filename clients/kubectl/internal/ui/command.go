// Package ui serves the page that shows all locks.
//
// The browser talks to server.go, which serves the files of page/, and passes the page's lists and watches on to a
// "kubectl proxy" (proxy.go). That proxy has the person's login, and listens on no port.
package ui

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/kubectl"
)

// Command is "kubectl holdfast ui".
type Command struct {
	port      int
	noBrowser bool
}

// Name returns the word that selects the command.
func (*Command) Name() string { return "ui" }

// Summary returns the command's line in the list of commands.
func (*Command) Summary() string { return "shows all locks live, in your browser" }

// Help describes the command and its options.
func (*Command) Help() string {
	return `usage: kubectl holdfast ui [-n NAMESPACE | -A] [OPTION]...

Opens a page that shows each lock with its holder over time, and for each pod why it does not hold the lock. The page
only reads, with your rights. Only this computer reaches it, at an address that is new at each start. Ctrl-C ends it.

  --no-browser  only print the address
  --port PORT   the port on 127.0.0.1 (default: a free one)
`
}

// Declare adds the command's options.
func (c *Command) Declare(flags *flag.FlagSet) {
	flags.IntVar(&c.port, "port", 0, "")
	flags.BoolVar(&c.noBrowser, "no-browser", false, "")
}

// Run serves the page until ctx ends.
func (c *Command) Run(ctx context.Context, client *kubectl.Client, arguments []string, out io.Writer) error {
	switch {
	case len(arguments) > 0:
		return fmt.Errorf("ui takes no argument such as %q; select locks with -n and -A, or with the page's filter", arguments[0])
	case c.port < 0 || c.port > 65535:
		return fmt.Errorf("--port is %d; write a number from 1 to 65535", c.port)
	}
	choices, err := firstChoices(client)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp4", "127.0.0.1:"+strconv.Itoa(c.port))
	if err != nil {
		return fmt.Errorf("%w; choose another --port, or leave it out", err)
	}
	defer listener.Close()
	secret := make([]byte, 16)
	if _, err := rand.Read(secret); err != nil {
		return err
	}
	prefix := "/" + hex.EncodeToString(secret) + "/"

	return withProxy(ctx, client, func(running context.Context, proxy http.RoundTripper) error {
		if err := tryCluster(running, proxy); err != nil || running.Err() != nil {
			return err
		}
		front := &http.Server{Handler: server{prefix, proxy}, ReadHeaderTimeout: 10 * time.Second}
		context.AfterFunc(running, func() { front.Close() })
		address := "http://" + listener.Addr().String() + prefix + choices
		fmt.Fprintf(out, "%s\nThe page only reads, with your rights. Ctrl-C ends it.\n", address)
		if !c.noBrowser && openBrowser(address) != nil {
			fmt.Fprintln(out, "No browser could be started. Open the address yourself.")
		}
		if err := front.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	})
}

// tryCluster lets the person log in, and shows a wrong context in the terminal. The page explains missing rights itself.
func tryCluster(running context.Context, proxy http.RoundTripper) error {
	request, err := http.NewRequestWithContext(running, http.MethodGet, "http://localhost/"+holdfastAPI+"/distributedlocks?limit=1", nil)
	if err != nil {
		return err
	}
	answer, err := proxy.RoundTrip(request)
	if err != nil {
		select {
		case <-running.Done():
			return nil // The proxy has ended, and has the better reason.
		case <-time.After(5 * time.Second):
			return fmt.Errorf("kubectl proxy does not answer: %w", err)
		}
	}
	defer answer.Body.Close()
	switch answer.StatusCode {
	case http.StatusOK, http.StatusForbidden:
		return nil
	case http.StatusNotFound:
		return errors.New("this cluster does not know DistributedLocks; install Holdfast, or choose another --context")
	}
	return fmt.Errorf("the cluster cannot be read (%s); run kubectl get dlock with the same options to see why", answer.Status)
}

var isNamespace = regexp.MustCompile(`^` + namespacePattern + `$`).MatchString

// firstChoices returns the end of the address, which tells the page its namespace.
func firstChoices(client *kubectl.Client) (string, error) {
	if client.AllNamespaces {
		return "", nil
	}
	namespace := client.Namespace
	if namespace == "" {
		var config struct {
			Contexts []struct{ Context struct{ Namespace string } }
		}
		namespace = "default"
		// This fails without a context, as with --server. The next call reports a real mistake.
		err := client.Run(nil, &config, "config", "view", "--minify", "--output=json")
		if err == nil && len(config.Contexts) == 1 && config.Contexts[0].Context.Namespace != "" {
			namespace = config.Contexts[0].Context.Namespace
		}
	}
	if !isNamespace(namespace) {
		return "", fmt.Errorf("%q is no name of a namespace; use lower-case letters, digits and '-'", namespace)
	}
	return "#ns=" + namespace, nil
}

// openBrowser does not wait, because some openers end only with the browser.
func openBrowser(address string) error {
	opener := exec.Command("xdg-open", address)
	switch runtime.GOOS {
	case "darwin":
		opener = exec.Command("open", address)
	case "windows":
		opener = exec.Command("rundll32", "url.dll,FileProtocolHandler", address)
	}
	if err := opener.Start(); err != nil {
		return err
	}
	go opener.Wait()
	return nil
}
