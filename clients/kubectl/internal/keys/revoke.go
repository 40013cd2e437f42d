package keys

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

const revokePollInterval = time.Second

type revokeCommand struct {
	*cli.Session
	// token is nil unless the user has named a lease.
	token *int64
	// mustNameToken is set if --token had a value that may be a mistyped fencing token.
	mustNameToken bool
	timeout       time.Duration
	force         bool
}

// NewRevokeCommand returns the command "kubectl holdfast revoke".
func NewRevokeCommand(session *cli.Session) *cobra.Command {
	c := &revokeCommand{Session: session}
	command := &cobra.Command{
		Use:   "revoke LOCK KEY [--token N] [--force]",
		Short: "End one lease of a key of a Mutex lock",
		Long: `Ends a lease as maxHold does: the work is told to stop, and the key is free when the validity that the work was given
has ended. If the lease covers several keys, all are freed. The command returns then. It does not end the work's database
transaction. A pinned key, as ShedLock and Dapr take it, is freed at once, but only if its pod has ended or with --force.
Write -- before a key that begins with a dash, and all options before that.
You need the right to forward ports of pods.`,
		Args:              cli.ArgCountBetween(2, 2),
		ValidArgsFunction: completeLockBeforeKey(session),
		RunE:              session.WithConnection(c.run),
	}
	command.Flags().DurationVar(&c.timeout, "timeout", 2*time.Minute, "Wait at most for this `duration` until the key is free")
	command.Flags().BoolVar(&c.force, "force", false, "Free a pinned key although its work may still run")
	// This flag hides kubectl's --token, so it passes a bearer token on. It may be given twice, with one of each kind.
	command.Flags().Func("token", "End only the lease with this fencing token `N` (default: that of the only holder)", func(value string) error {
		if strings.ContainsFunc(value, unicode.IsLetter) {
			c.mustNameToken = true
			return command.Root().PersistentFlags().Set("token", value)
		}
		token, err := strconv.ParseInt(value, 10, 64)
		if err != nil || token <= 0 {
			return errors.New("write the number that kubectl holdfast keys shows")
		}
		c.token = &token
		return nil
	})
	return command
}

// revocation is one run of the command.
type revocation struct {
	*revokeCommand
	lock cluster.Lock
	pods []cluster.Pod
	key  string
}

// targetLease identifies the lease to end.
type targetLease struct {
	slot  int
	pod   cluster.Pod
	token int64
	// pinID is set for a pinned key, which any sidecar can free. It then replaces pod and token.
	pinID string
}

func (c *revokeCommand) run(ctx context.Context, arguments []string) error {
	arguments = cli.TrimLockResourceType(arguments, 2)
	lock, pods, err := readMutexAndPods(c.Session, arguments[0])
	if err != nil {
		return err
	}
	r := revocation{c, lock, pods, arguments[1]}
	state, err := readKeyState(ctx, c.API, lock, pods, r.key)
	if err != nil {
		return err
	}
	lease, err := r.findLease(state)
	if err != nil {
		for i := range state.Slots {
			text.PrintLinef(c.RawOut, "%s", state.describeSlot(r.key, i, lock, c.Clock.Now()))
		}
		return fmt.Errorf("nothing was revoked: %w", err)
	}
	if lease.pinID != "" {
		if err := r.clearPin(lease, state.Holder.Pod); err != nil {
			return err
		}
		return r.awaitEnd(ctx, lease)
	}
	freeInMs, err := r.send(lease)
	if err != nil {
		return err
	}
	text.PrintLinef(c.RawOut, "Revoked token %d of key %q in %s. Its work is told to stop, and the key is free in about %s.",
		lease.token, r.key, lease.pod.Metadata.Name, formatMilliseconds(freeInMs))
	return r.awaitEnd(ctx, lease)
}

// findLease returns the lease that the user means, or says why this command cannot end it.
func (r revocation) findLease(state keyState) (none targetLease, _ error) {
	slot, token, err := r.chooseSlot(state)
	if err != nil {
		return none, err
	}
	holder := state.Slots[slot].Holder
	pinID := state.Slots[slot].PinID
	if holder == nil || token == 0 && pinID == "" {
		return none, fmt.Errorf("the Redis nodes do not agree on the lease; try again, or pass the --token that kubectl holdfast keys %v shows", r.lock)
	}
	index := slices.IndexFunc(r.pods, func(pod cluster.Pod) bool { return pod.Metadata.Name == holder.Pod })
	isInOtherCluster := holder.Cluster != "" && holder.Cluster != r.lock.Status.Cluster
	switch isPinned := pinID != ""; {
	case isPinned && (r.force || index < 0 && !isInOtherCluster):
		return targetLease{slot: slot, pinID: pinID}, nil
	case isPinned && !isInOtherCluster:
		return none, fmt.Errorf("pod %s still runs, and the work of a pinned key cannot be told to stop. To stop it, run kubectl -n %s delete pod %s. Add --force if that pod has only replaced the holder under the same name, or if a second run may begin beside it",
			holder.Pod, r.lock.Metadata.Namespace, holder.Pod)
	case isPinned:
		return none, fmt.Errorf("the pod may still run in cluster %q, and the work of a pinned key cannot be told to stop; run this command with that cluster's --context, or add --force if that cluster is down", holder.Cluster)
	case isInOtherCluster:
		return none, fmt.Errorf("only the holder's own sidecar can end its lease; run this command with the --context of cluster %q, and with --token %d", holder.Cluster, token)
	case index < 0:
		return none, fmt.Errorf("pod %q is gone or has ended. Once nothing renews its lease, the next call takes the key over, %s", holder.Pod, r.describeTakeover())
	case !r.pods[index].IsSidecarRunning():
		return none, fmt.Errorf("the sidecar of %s does not run. If it stays down, the next call takes the key over, %s; otherwise run this command again", holder.Pod, r.describeTakeover())
	}
	return targetLease{slot: slot, pod: r.pods[index], token: token}, nil
}

// chooseSlot returns the slot of the lease that the user means, and its token. The token is 0 if it is unknown.
func (r revocation) chooseSlot(state keyState) (slot int, token int64, _ error) {
	held := state.heldSlots()
	switch {
	case r.token != nil:
		// Redis may not show a holder's token. That holder's sidecar then checks the user's token by itself.
		for _, shown := range []int64{*r.token, 0} {
			if i := slices.IndexFunc(state.Slots, func(s slotState) bool { return s.Held && s.FencingToken == shown }); i >= 0 {
				return i, *r.token, nil
			}
		}
		return 0, 0, fmt.Errorf("no lease with token %d holds key %q", *r.token, r.key)
	case len(held) == 1 && r.mustNameToken:
		return 0, 0, errors.New("--token is no number, so it was used to log in; add a second --token with the fencing token")
	case len(held) == 1:
		return held[0], state.Slots[held[0]].FencingToken, nil
	case len(held) > 1:
		return 0, 0, fmt.Errorf("key %q has %d holders; name one with --token", r.key, len(held))
	case slices.ContainsFunc(state.Slots, func(s slotState) bool { return s.KeptForMs > 0 }):
		return 0, 0, fmt.Errorf("key %q has no lease, and this command does not shorten keepFor, which keeps finished work from running again", r.key)
	}
	return 0, 0, fmt.Errorf("nobody holds key %q of lock %v", r.key, r.lock)
}

func (r revocation) describeTakeover() string {
	if delay, _ := time.ParseDuration(r.lock.Spec.LockDelay); delay > 0 {
		return "after at most one lease and the lockDelay of " + r.lock.Spec.LockDelay
	}
	return "after at most one lease"
}

// send asks the holder's sidecar to end the lease. It returns the milliseconds until the key is free.
func (r revocation) send(lease targetLease) (int64, error) {
	body, err := json.Marshal(map[string]any{"key": r.key, "fencingToken": lease.token})
	if err != nil {
		return 0, err
	}
	pod := lease.pod.Metadata.Name
	response, err := callSidecar[struct{ FreeInMs int64 }](r.API, lease.pod, http.MethodPost, r.path(), body)
	switch statusErr, _ := errors.AsType[sidecarStatusError](err); {
	case err == nil:
		return response.FreeInMs, nil
	case statusErr.Code == "NoSuchPath":
		return 0, fmt.Errorf("nothing was revoked: the sidecar of %s is too old for that; to free all keys of that pod, run kubectl -n %s delete pod %s", pod, r.lock.Metadata.Namespace, pod)
	case statusErr.status == http.StatusNotFound:
		return 0, fmt.Errorf("nothing was revoked: the sidecar of %s has no lease with token %d any more. If Redis still shows it, the next call takes the key over, %s", pod, lease.token, r.describeTakeover())
	}
	return 0, fmt.Errorf("the sidecar of %s has not confirmed the revocation: %s; run this command again with --token %d", pod, text.SanitizeLine(err.Error()), lease.token)
}

// clearPin frees a pinned key. It asks the holder's own sidecar first, because only that one also stops the renewals.
func (r revocation) clearPin(lease targetLease, holder string) error {
	body, err := json.Marshal(map[string]any{"key": r.key, "pinId": lease.pinID})
	if err != nil {
		return err
	}
	pods := slices.DeleteFunc(slices.Clone(r.pods), func(pod cluster.Pod) bool { return !pod.IsSidecarRunning() })
	if i := slices.IndexFunc(pods, func(pod cluster.Pod) bool { return pod.Metadata.Name == holder }); i > 0 {
		pods[0], pods[i] = pods[i], pods[0]
	}
	var failures []string
	for _, pod := range pods[:min(len(pods), maxSidecarsToTryPerKey)] {
		if _, err := callSidecar[struct{}](r.API, pod, http.MethodPost, r.path(), body); err != nil {
			failures = append(failures, text.SanitizeLine(pod.Metadata.Name+": "+err.Error()))
			continue
		}
		outcome := "Its work was not told to stop."
		if pod.Metadata.Name != holder {
			outcome += " If the sidecar of " + text.SanitizeLine(holder) + " still runs, it takes the key back when it is free."
		}
		text.PrintLinef(r.RawOut, "Cleared the pin of key %q. %s", r.key, outcome)
		return nil
	}
	return fmt.Errorf("no sidecar has cleared the pin\n%s", strings.Join(failures, "\n"))
}

func (r revocation) path() string {
	return "/v1/locks/" + r.lock.Metadata.Name + "/revoke"
}

// awaitEnd polls until Redis no longer shows the lease, and then prints the new state of its slot.
func (r revocation) awaitEnd(ctx context.Context, lease targetLease) error {
	deadline := r.Clock.Now().Add(r.timeout)
	for {
		state, err := readKeyState(ctx, r.API, r.lock, r.pods, r.key)
		if err == nil && hasEnded(lease, state) {
			text.PrintLinef(r.RawOut, "The lease has ended. %s", state.describeSlot(r.key, min(lease.slot, len(state.Slots)-1), r.lock, r.Clock.Now()))
			return nil
		} else if ctx.Err() != nil || !r.Clock.Now().Before(deadline) {
			if lease.pinID != "" {
				return errors.Join(errors.New("the key is still pinned; if its sidecar has taken it back, delete that pod"), err)
			}
			return errors.Join(fmt.Errorf("the lease has not been seen to end, but stays revoked; to wait longer, run this command again with --token %d", lease.token), err)
		}
		r.Clock.Sleep(ctx, revokePollInterval)
	}
}

// hasEnded reports whether the lease's slot is free, has another token or pin, or no longer exists because the lock now has
// fewer holders.
func hasEnded(lease targetLease, state keyState) bool {
	if lease.slot >= len(state.Slots) {
		return true
	}
	slot := state.Slots[lease.slot]
	if lease.pinID != "" {
		return slot.PinID != lease.pinID
	}
	return !slot.Held || slot.FencingToken != 0 && slot.FencingToken != lease.token
}
