// Package ui implements the web dashboard. It serves the page on localhost, and streams snapshots of the diagnosed
// locks to it. The page, its URL and its messages call a snapshot a "picture".
package ui

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"runtime"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

// Command returns the command "kubectl holdfast ui".
func Command(session *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "ui [-n NAMESPACE | -A] [-l SELECTOR]",
		Short: "Show all locks live, in your browser",
		Long: `Opens a page that shows each lock with its holder over time, and for each pod why it does not hold the lock. The page
only reads, with your rights. Only this computer reaches it, at an address that is new at each start. Ctrl-C ends it.`,
		Args:              cli.ArgCountBetween(0, 0),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	port := command.Flags().Int("port", 0, "The port on 127.0.0.1 (default: a free one)")
	noBrowser := command.Flags().Bool("no-browser", false, "Only print the address")
	selector := cli.AddSelectorFlag(command, "locks")
	command.RunE = session.WithConnection(func(ctx context.Context, _ []string) error {
		return serve(ctx, session, *port, !*noBrowser, selector.String())
	})
	return command
}

// serve runs the web server until ctx is done.
func serve(ctx context.Context, session *cli.Session, port int, opensBrowser bool, selector string) error {
	scope := session.Scope
	if port < 0 || port > 65535 {
		return fmt.Errorf("--port is %d; write a number from 1 to 65535", port)
	} else if !scope.All && !isNamespace(scope.Namespace) {
		return fmt.Errorf("%q is no name of a namespace; use lower-case letters, digits and '-'", scope.Namespace)
	}
	// Fail early in the terminal if the context is wrong. The page itself explains missing permissions.
	if _, err := session.API.Locks(scope); cluster.IsNotFound(err) {
		return survey.ErrNotInstalled
	} else if err != nil && !apierrors.IsForbidden(err) {
		return err
	}
	listener, err := net.Listen("tcp4", "127.0.0.1:"+strconv.Itoa(port))
	if err != nil {
		return fmt.Errorf("%w; choose another --port, or leave it out", err)
	}
	handler := pageServer{"/" + rand.Text() + "/", session.API.GetStream, selector, connectionInfo{session.ClusterName(), session.ConnectionFlags()}}
	httpServer := &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second}
	context.AfterFunc(ctx, func() { httpServer.Close() })
	address := "http://" + listener.Addr().String() + handler.secretPrefix
	if !scope.All {
		address += "#ns=" + scope.Namespace
	}
	fmt.Fprintf(session.Out, "%s\nThe page only reads, with your rights. Ctrl-C ends it.\n", address)
	if opensBrowser && openBrowser(address) != nil {
		fmt.Fprintln(session.Out, "No browser could be started. Open the address yourself.")
	}
	if err := httpServer.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// openBrowser opens the address in the default browser. It does not wait, because some launchers exit only with the
// browser.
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
