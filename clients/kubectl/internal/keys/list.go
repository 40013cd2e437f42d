package keys

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// keyCommands implements the commands "keys" and "key".
type keyCommands struct {
	*cli.Session
	output *cli.OutputFlags
}

// NewKeysCommand returns the command "kubectl holdfast keys".
func NewKeysCommand(session *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "keys (LOCK... | -l SELECTOR)",
		Short: "List who holds which key of a Mutex lock",
		Long: `Asks the sidecar of each pod which keys it holds, and how many calls wait for them. Calls that are queued inside a
client are not counted. If a sidecar does not respond, the command names it, and ends with code 1.
You need the right to forward ports of pods.`,
	}
	return session.RunPerLock(command, keyCommands{session, session.AddOutputFlags(command, "keys", `{.key}{"\n"}`)}.runKeys)
}

func (c keyCommands) runKeys(ctx context.Context, input string) error {
	lock, pods, err := readMutexAndPods(c.Session, input)
	if err != nil {
		return err
	}
	all, err := readLeases(ctx, c.API, lock, pods)
	if err != nil {
		return err
	} else if len(all.failures) > 0 {
		err = fmt.Errorf("the keys of %s are missing", rules.FormatCount(len(all.failures), "pod"))
	}
	if c.output.IsName() {
		for i, lease := range all.leases {
			// Scripts get ordinary keys as they are, but a key must not pose as two lines.
			if strings.ContainsFunc(lease.Key, func(r rune) bool { return !strconv.IsPrint(r) }) {
				all.leases[i].Key = strconv.Quote(lease.Key)
			}
		}
	}
	if !c.output.IsText() {
		return errors.Join(c.output.Print(map[string]any{"lock": lock.String(), "keys": all.leases, "waiting": all.waiting(), "warnings": all.warnings()}), err)
	}
	out := c.Out
	for _, line := range all.warnings() {
		text.PrintLinef(out, "!! %s", line)
	}
	if len(all.warnings()) > 0 {
		fmt.Fprintln(out)
	}
	leasesByKey := map[string][]keyLease{}
	for _, lease := range all.leases {
		leasesByKey[lease.Key] = append(leasesByKey[lease.Key], lease)
	}
	text.PrintLinef(out, "%s: %s held; %d of %s answered", lock.Metadata.Name, rules.FormatCount(len(leasesByKey), "key"), len(pods)-len(all.failures), rules.FormatCount(len(pods), "pod"))
	if rows := keyRows(lock, all, leasesByKey, c.Clock.Now()); len(rows) > 1 {
		fmt.Fprintln(out)
		text.PrintTable(c.RawOut, "  ", rows)
		all.printCountingNote(out)
	}
	if lock.IsMultiCluster() {
		fmt.Fprintln(out)
		text.PrintLinef(out, "These are the keys of cluster %s. For a key in any cluster, see kubectl holdfast key %v KEY", lock.Status.Cluster, lock)
	}
	return err
}

// keyRows returns a heading, a row for each lease, and a row for each key that calls wait for although no answering pod
// holds it. The columns about a whole key are filled only in its first row.
func keyRows(lock cluster.Lock, all lockLeases, leasesByKey map[string][]keyLease, now time.Time) [][]string {
	ifSeveralHolders := func(cell string) string {
		if lock.Spec.Holders > 1 {
			return cell
		}
		return ""
	}
	rows := [][]string{{"KEY", "HELD BY", "FOR", "VALID FOR", "TOKEN", ifSeveralHolders("SLOTS IN USE"), "WAITING"}}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(leasesByKey)), maps.Keys(all.waitingByKey))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		leases := leasesByKey[key]
		slots, waiting := ifSeveralHolders(fmt.Sprintf("%d of %d", len(leases), lock.Spec.Holders)), all.describeWaiting(key)
		if len(leases) == 0 {
			rows = append(rows, []string{quoteKeyIfNeeded(key), "?", "", "", "", "", waiting})
		}
		for _, lease := range leases {
			validFor := formatMilliseconds(lease.ValidForMs)
			if lease.Ending != "" {
				validFor += " (" + lease.Ending + ")"
			}
			rows = append(rows, []string{quoteKeyIfNeeded(key), lease.Pod, rules.FormatElapsed(lease.Since, now), validFor, strconv.FormatInt(lease.FencingToken, 10), slots, waiting})
			slots, waiting = "", ""
		}
	}
	return rows
}
