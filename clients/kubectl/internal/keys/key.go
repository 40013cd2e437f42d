package keys

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// maxSidecarsToTryPerKey limits how many sidecars are tried for one key. They all read the same Redis nodes, so one
// response is enough.
const maxSidecarsToTryPerKey = 3

// NewKeyCommand returns the command "kubectl holdfast key".
func NewKeyCommand(session *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "key LOCK KEY",
		Short: "Say who holds one key of a Mutex lock",
		Long: `Lets one sidecar ask the Redis nodes who holds a key. So it also finds a holder that has vanished, and a key that was
released with keepFor. Write -- before a key that begins with a dash, and all options before that.
You need the right to forward ports of pods.`,
		Args: cli.ArgCountBetween(2, 2),
		ValidArgsFunction: session.CompletionFunc(func(operands []string, word cli.ResourceName) []string {
			if len(operands) > 0 {
				return nil
			}
			return session.LockNames(operands, word)
		}),
	}
	command.RunE = session.WithConnection(keyCommands{session, session.AddOutputFlags(command, "slots", `{.holder.pod}{"\n"}`)}.runKey)
	return command
}

type slotState struct {
	Held   bool `json:"held"`
	Holder *struct {
		Pod     string    `json:"pod"`
		Cluster string    `json:"cluster,omitempty"`
		Since   time.Time `json:"since"`
	} `json:"holder,omitempty"`
	FencingToken int64 `json:"fencingToken,omitempty"`
	KeptForMs    int64 `json:"keptForMs,omitempty"`
}

// keyState is a sidecar's response about one key. Slots is set only if the lock allows several holders.
type keyState struct {
	slotState
	Slots []slotState
}

func (c keyCommands) runKey(ctx context.Context, arguments []string) error {
	arguments = cli.TrimLockResourceType(arguments, 2)
	lock, pods, err := readMutexAndPods(c.Session, arguments[0])
	if err != nil {
		return err
	}
	pods = slices.DeleteFunc(pods, func(pod cluster.Pod) bool { return !pod.IsSidecarRunning() })
	if len(pods) == 0 {
		return fmt.Errorf("no sidecar of %s runs, so none can ask the Redis nodes; see kubectl holdfast status %v", lock.Metadata.Name, lock)
	}
	key := arguments[1]
	var failures []string
	for _, pod := range pods[:min(len(pods), maxSidecarsToTryPerKey)] {
		state, err := getFromSidecar[keyState](c.API, pod, "/v1/locks/"+lock.Metadata.Name+"/keys/"+url.PathEscape(key))
		var statusErr sidecarStatusError
		switch {
		case ctx.Err() != nil:
			return cluster.ErrInterrupted
		case cluster.IsRBACDenied(err):
			return portForwardDeniedError(lock)
		case errors.As(err, &statusErr) && statusErr.status == http.StatusBadRequest:
			return errors.New(text.SanitizeLine(statusErr.Detail))
		case err != nil:
			failures = append(failures, text.SanitizeLine(pod.Metadata.Name+": "+err.Error()))
			continue
		}
		if !c.output.IsText() {
			if len(state.Slots) == 0 {
				state.Slots = []slotState{state.slotState}
			}
			return c.output.Print(map[string]any{"lock": lock.String(), "key": key, "slots": state.Slots})
		} else if len(state.Slots) == 0 {
			text.PrintLinef(c.RawOut, "%s: %s", quoteKeyIfNeeded(key), state.describe(lock, c.Clock.Now()))
		}
		for i, each := range state.Slots {
			text.PrintLinef(c.RawOut, "%s, slot %d: %s", quoteKeyIfNeeded(key), i, each.describe(lock, c.Clock.Now()))
		}
		return nil
	}
	return fmt.Errorf("no sidecar has answered; see kubectl holdfast status %v\n%s", lock, strings.Join(failures, "\n"))
}

func (s slotState) describe(lock cluster.Lock, now time.Time) string {
	switch {
	case !s.Held && s.KeptForMs > 0:
		return "nobody holds it, and nobody can for " + rules.FormatDuration(time.Duration(s.KeptForMs)*time.Millisecond) + ", because it was released with keepFor"
	case !s.Held:
		return "nobody holds it"
	case s.Holder == nil:
		return "a pod holds it, but the Redis nodes do not agree which pod"
	}
	sentence := s.Holder.Pod + " holds it"
	if name := s.Holder.Cluster; name != "" && name == lock.Status.Cluster {
		sentence += " in cluster " + name + " (this one)"
	} else if name != "" {
		sentence = s.Holder.Pod + "." + name + " holds it in cluster " + name
	}
	sentence += ", for " + rules.FormatElapsed(s.Holder.Since, now)
	if s.FencingToken > 0 {
		sentence += fmt.Sprintf(", with token %d", s.FencingToken)
	}
	return sentence
}
