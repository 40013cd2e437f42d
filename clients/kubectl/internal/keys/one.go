package keys

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/kubectl"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// mostTries is how many pods are asked. Each reads the same nodes.
const mostTries = 3

// One is "kubectl holdfast key".
type One struct{ Clock survey.Clock }

// Name returns the word that selects the command.
func (*One) Name() string { return "key" }

// Summary returns the command's line in the list of commands.
func (*One) Summary() string { return "says who holds one key of a Mutex lock" }

// Help describes the command and its options.
func (*One) Help() string {
	return `usage: kubectl holdfast key LOCK KEY [-n NAMESPACE]

Lets one sidecar ask the Redis nodes who holds a key. So it also finds a holder that has vanished, and a key that was
released with keepFor. Write -- before a key that begins with a dash. You need the right to forward ports of pods.
`
}

// Declare adds no options.
func (*One) Declare(*flag.FlagSet) {}

type slot struct {
	Held   bool
	Holder *struct {
		Pod, Cluster string
		Since        time.Time
	}
	FencingToken, KeptForMs int64
}

// Run prints the state of the key.
func (c *One) Run(ctx context.Context, client *kubectl.Client, arguments []string, out io.Writer) error {
	if err := survey.Operands(arguments, "key LOCK KEY"); err != nil {
		return err
	}
	lock, pods, err := readMutex(client, c.Clock, arguments[0])
	if err != nil {
		return err
	}
	pods = slices.DeleteFunc(pods, func(pod cluster.Pod) bool { return !pod.SidecarRuns() })
	if len(pods) == 0 {
		return fmt.Errorf("no sidecar of %s runs, so none can ask the nodes; see kubectl holdfast status %v", lock.Metadata.Name, lock)
	}
	key := arguments[1]
	var failures []string
	for _, pod := range pods[:min(len(pods), mostTries)] {
		var state struct {
			slot
			Slots []slot
		}
		var refused refusal
		switch err := ask(ctx, client, pod, "/v1/locks/"+lock.Metadata.Name+"/keys/"+url.PathEscape(key), &state); {
		case ctx.Err() != nil:
			return errors.New("interrupted")
		case kubectl.LacksRight(err):
			return missingRight(lock)
		case errors.As(err, &refused) && refused.status == http.StatusBadRequest:
			return errors.New(text.Line(refused.Detail))
		case err != nil:
			failures = append(failures, text.Line(pod.Metadata.Name+": "+err.Error()))
			continue
		}
		if len(state.Slots) == 0 {
			text.Linef(out, "%s: %s", show(key), state.describe(lock, c.Clock.Now()))
		}
		for i, each := range state.Slots {
			text.Linef(out, "%s, slot %d: %s", show(key), i, each.describe(lock, c.Clock.Now()))
		}
		return nil
	}
	return fmt.Errorf("no sidecar has answered; see kubectl holdfast status %v\n%s", lock, strings.Join(failures, "\n"))
}

func (s slot) describe(lock cluster.Lock, now time.Time) string {
	switch {
	case !s.Held && s.KeptForMs > 0:
		return "nobody holds it, and nobody can for " + rules.Span(time.Duration(s.KeptForMs)*time.Millisecond) + ", because it was released with keepFor"
	case !s.Held:
		return "nobody holds it"
	case s.Holder == nil:
		return "a pod holds it, but the nodes do not agree which"
	}
	sentence := s.Holder.Pod + " holds it"
	if name := s.Holder.Cluster; name != "" && name == lock.Status.Cluster {
		sentence += " in cluster " + name + " (this one)"
	} else if name != "" {
		sentence = s.Holder.Pod + "." + name + " holds it in cluster " + name
	}
	sentence += ", for " + rules.Ago(s.Holder.Since, now)
	if s.FencingToken > 0 {
		sentence += fmt.Sprintf(", with token %d", s.FencingToken)
	}
	return sentence
}
