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
released with keepFor. It also counts the calls that wait for the key in the sidecars of this cluster.
Write -- before a key that begins with a dash, and all options before that.
You need the right to forward ports of pods.`,
		Args:              cli.ArgCountBetween(2, 2),
		ValidArgsFunction: completeLockBeforeKey(session),
	}
	command.RunE = session.WithConnection(keyCommands{session, session.AddOutputFlags(command, "slots", `{.holder.pod}{"\n"}`)}.runKey)
	return command
}

func completeLockBeforeKey(session *cli.Session) cobra.CompletionFunc {
	return session.CompletionFunc(func(operands []string, word cli.ResourceName) []string {
		if len(operands) > 0 {
			return nil
		}
		return session.LockNames(operands, word)
	})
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
	// PinID is set if the key stays locked until its caller's limit even without renewals, as with ShedLock and Dapr.
	PinID string `json:"pinId,omitempty"`
}

// keyState is the state of one key in Redis.
type keyState struct {
	slotState
	// Key is the name under which sidecars list the key. For a long key, it is a hash.
	Key string
	// Slots has one element for each holder that the lock allows.
	Slots []slotState
}

func (c keyCommands) runKey(ctx context.Context, arguments []string) error {
	arguments = cli.TrimLockResourceType(arguments, 2)
	lock, pods, err := readMutexAndPods(c.Session, arguments[0])
	if err != nil {
		return err
	}
	key := arguments[1]
	state, err := readKeyState(ctx, c.API, lock, pods, key)
	if err != nil {
		return err
	}
	all, err := readLeases(ctx, c.API, lock, pods)
	if err != nil {
		return err
	}
	if !c.output.IsText() {
		document := map[string]any{"lock": lock.String(), "key": key, "slots": state.Slots, "warnings": all.warnings()}
		if waiting := all.waitingByKey[state.Key]; all.countingPods > 0 {
			document["waitingCalls"], document["blockedForMs"] = waiting.Calls, waiting.BlockedForMs
		}
		return c.output.Print(document)
	}
	for i := range state.Slots {
		text.PrintLinef(c.RawOut, "%s", state.describeSlot(key, i, lock, c.Clock.Now()))
	}
	if len(state.Slots) > 1 {
		text.PrintLinef(c.Out, "Slots in use: %d of %d", len(state.heldSlots()), len(state.Slots))
	}
	text.PrintLinef(c.Out, "Waiting calls: %s", all.describeWaiting(state.Key))
	all.printCountingNote(c.Out)
	for _, line := range all.warnings() {
		text.PrintLinef(c.Out, "!! %s", line)
	}
	return nil
}

// readKeyState lets the first sidecar that answers read a key from the Redis nodes.
func readKeyState(ctx context.Context, api cluster.API, lock cluster.Lock, pods []cluster.Pod, key string) (none keyState, _ error) {
	pods = slices.DeleteFunc(slices.Clone(pods), func(pod cluster.Pod) bool { return !pod.IsSidecarRunning() })
	if len(pods) == 0 {
		return none, fmt.Errorf("no sidecar of %s runs, so none can ask the Redis nodes; see kubectl holdfast status %v", lock.Metadata.Name, lock)
	}
	// PathEscape leaves a plus as it is, which some servers read as a space.
	path := "/v1/locks/" + lock.Metadata.Name + "/keys/" + strings.ReplaceAll(url.PathEscape(key), "+", "%2B")
	var failures []string
	for _, pod := range pods[:min(len(pods), maxSidecarsToTryPerKey)] {
		state, err := callSidecar[keyState](api, pod, http.MethodGet, path, nil)
		switch statusErr, _ := errors.AsType[sidecarStatusError](err); {
		case ctx.Err() != nil:
			return none, cluster.ErrInterrupted
		case cluster.IsRBACDenied(err):
			return none, portForwardDeniedError(lock)
		case statusErr.status == http.StatusBadRequest:
			return none, fmt.Errorf("the sidecar refuses the key %q: %w", key, err)
		case err != nil:
			failures = append(failures, text.SanitizeLine(pod.Metadata.Name+": "+err.Error()))
			continue
		case len(state.Slots) == 0:
			state.Slots = []slotState{state.slotState}
		}
		return state, nil
	}
	return none, fmt.Errorf("no sidecar has answered; see kubectl holdfast status %v\n%s", lock, strings.Join(failures, "\n"))
}

// heldSlots returns the numbers of the slots that have a holder.
func (s keyState) heldSlots() (held []int) {
	for i, slot := range s.Slots {
		if slot.Held {
			held = append(held, i)
		}
	}
	return held
}

// describeSlot returns one line with the key and the state of a slot.
func (s keyState) describeSlot(key string, slot int, lock cluster.Lock, now time.Time) string {
	name := quoteKeyIfNeeded(key)
	if len(s.Slots) > 1 {
		name += fmt.Sprintf(", slot %d", slot)
	}
	return name + ": " + text.SanitizeLine(s.Slots[slot].describe(lock, now))
}

func (s slotState) describe(lock cluster.Lock, now time.Time) string {
	switch {
	case !s.Held && s.KeptForMs > 0:
		return "nobody holds it, and nobody can for " + formatMilliseconds(s.KeptForMs) + ", because it was released with keepFor"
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
	if s.PinID != "" {
		sentence += ", pinned until its unlock or its time limit"
	}
	return sentence
}
