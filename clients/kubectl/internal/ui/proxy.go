package ui

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/kubectl"
)

// withProxy runs "kubectl proxy" while use runs. The context of use ends with ctx, or with the proxy.
//
// The proxy listens on a socket in a private folder, so other users and web pages cannot reach it. Windows 10 has such
// sockets too. It also refuses all that the page does not need, in case it outlives a killed plugin.
func withProxy(ctx context.Context, client *kubectl.Client, use func(context.Context, http.RoundTripper) error) error {
	folder, err := os.MkdirTemp("", "holdfast-")
	if err != nil {
		return fmt.Errorf("%w; set TMPDIR to a folder that you may write to", err)
	}
	defer os.RemoveAll(folder)
	socket := filepath.Join(folder, "proxy")
	if len(socket) > longestSocket {
		return fmt.Errorf("the path %s is too long for a socket; set TMPDIR, or TMP on Windows, to a shorter one", socket)
	}
	running, stop := context.WithCancel(ctx)
	defer stop()

	command := client.Process(running, "proxy", "--unix-socket="+socket, "--append-server-path",
		"--accept-paths="+acceptedPaths(), "--reject-methods="+allButGet)
	output, printed := io.Pipe()
	complaints := &tail{}
	command.Stdin, command.Stdout, command.Stderr = os.Stdin, printed, complaints
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer stop()
		defer printed.Close()
		runAsChild(command, complaints)
	}()

	serves := false
	for lines := bufio.NewScanner(output); !serves && lines.Scan(); {
		serves = strings.HasPrefix(lines.Text(), "Starting to serve")
	}
	go io.Copy(io.Discard, output)
	if serves {
		transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", socket)
		}}
		err = use(running, transport)
	}
	stop()
	<-ended
	if err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return nil
	// Ctrl-C reaches both processes, and the proxy may end first.
	case <-time.After(250 * time.Millisecond):
		return errors.New("kubectl proxy has ended: " + strings.TrimSpace(string(complaints.text)))
	}
}

const (
	// longestSocket is the limit of macOS. The other systems allow a little more.
	longestSocket = 103
	// allButGet lists patterns, because kubectl can only reject methods, and a pattern of Go has no negation.
	allButGet = `^[^G],^G[^E],^GE[^T],^GET.,^GE?$`
)

func runAsChild(command *exec.Cmd, complaints io.Writer) {
	// Linux ends the child with the thread that has started it.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	command.SysProcAttr = endWithParent()
	if err := command.Run(); err != nil {
		fmt.Fprint(complaints, err)
	}
}

// tail keeps the end of a text. The proxy logs each failed request, for as long as it runs.
type tail struct{ text []byte }

func (t *tail) Write(more []byte) (int, error) {
	t.text = append(t.text, more...)
	t.text = t.text[max(0, len(t.text)-2000):]
	return len(more), nil
}
