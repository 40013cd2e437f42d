package kubectl

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"time"
)

var forwarding = regexp.MustCompile(`^Forwarding from (127\.0\.0\.1:\d+) `)

// Forward connects a free port of this computer with a port of a pod, for as long as use runs and ctx lasts.
func (c *Client) Forward(ctx context.Context, namespace, pod, port string, use func(address string) error) error {
	inner, stop := context.WithCancel(ctx)
	defer stop()
	arguments := []string{"port-forward", "pod/" + pod, ":" + port, "--namespace=" + namespace, "--address=127.0.0.1"}
	command := exec.CommandContext(inner, "kubectl", append(arguments, c.passed...)...)
	command.WaitDelay = time.Second
	reader, writer := io.Pipe()
	var stderr bytes.Buffer
	command.Stdout, command.Stderr = writer, &stderr
	if err := command.Start(); err != nil {
		return fmt.Errorf("kubectl port-forward: %v", err)
	}
	ended := make(chan struct{})
	go func() {
		_ = command.Wait() // It is killed, or has written its reason to stderr.
		writer.Close()
		close(ended)
	}()

	var found []string
	for lines := bufio.NewScanner(reader); found == nil && lines.Scan(); {
		found = forwarding.FindStringSubmatch(lines.Text())
	}
	// kubectl prints a line for each connection, and would block on a full pipe.
	go io.Copy(io.Discard, reader)
	err := errors.New("kubectl port-forward has ended")
	if found != nil {
		err = use(found[1])
	}
	stop()
	<-ended
	if complaint := strings.TrimSpace(stderr.String()); found == nil && complaint != "" {
		return errors.New(complaint)
	}
	return err
}
