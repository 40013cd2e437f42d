package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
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
		Long: `Asks the sidecar of each pod which keys it holds. If one does not respond, the command names it, and ends with code 1.
You need the right to forward ports of pods.`,
	}
	return session.RunPerLock(command, keyCommands{session, session.AddOutputFlags(command, "keys", `{.key}{"\n"}`)}.runKeys)
}

type keyLease struct {
	Key          string    `json:"key"`
	Pod          string    `json:"pod"`
	FencingToken int64     `json:"fencingToken"`
	ValidForMs   int64     `json:"validForMs"`
	Since        time.Time `json:"since"`
}

type leasesResponse struct {
	Leases []keyLease
	err    error
}

func (c keyCommands) runKeys(ctx context.Context, input string) error {
	lock, pods, err := readMutexAndPods(c.Session, input)
	if err != nil {
		return err
	}
	leases, failures := []keyLease{}, []string{}
	for i, response := range queryAllSidecars(c.API, lock, pods) {
		pod := pods[i].Metadata.Name
		switch {
		case ctx.Err() != nil:
			return cluster.ErrInterrupted
		case cluster.IsRBACDenied(response.err):
			return portForwardDeniedError(lock)
		case response.err != nil:
			failures = append(failures, fmt.Sprintf("%s: %v", pod, response.err))
		default:
			for _, each := range response.Leases {
				each.Pod = pod
				leases = append(leases, each)
			}
		}
	}
	slices.SortStableFunc(leases, func(a, b keyLease) int { return cmp.Compare(a.Key, b.Key) })
	if len(failures) > 0 {
		err = fmt.Errorf("the keys of %s are missing", rules.FormatCount(len(failures), "pod"))
	}
	if !c.output.IsText() {
		return errors.Join(c.output.Print(map[string]any{"lock": lock.String(), "keys": leases, "warnings": failures}), err)
	}
	out := c.Out
	for _, line := range failures {
		text.PrintLinef(out, "!! %s", line)
	}
	if len(failures) > 0 {
		fmt.Fprintln(out)
	}
	text.PrintLinef(out, "%s: %s held; %d of %s answered", lock.Metadata.Name, rules.FormatCount(len(leases), "key"), len(pods)-len(failures), rules.FormatCount(len(pods), "pod"))
	printLeases(c.RawOut, leases, c.Clock.Now())
	if lock.IsMultiCluster() {
		fmt.Fprintln(out)
		text.PrintLinef(out, "These are the keys of cluster %s. For a key in any cluster, see kubectl holdfast key %v KEY", lock.Status.Cluster, lock)
	}
	return err
}

func queryAllSidecars(api cluster.API, lock cluster.Lock, pods []cluster.Pod) []leasesResponse {
	responses := make([]leasesResponse, len(pods))
	survey.ForEachConcurrently(len(pods), func(i int) {
		response, err := getFromSidecar[leasesResponse](api, pods[i], "/v1/leases?lock="+url.QueryEscape(lock.Metadata.Name))
		responses[i] = leasesResponse{response.Leases, err}
	})
	return responses
}

func printLeases(out io.Writer, leases []keyLease, now time.Time) {
	if len(leases) == 0 {
		return
	}
	rows := [][]string{{"KEY", "HELD BY", "FOR", "VALID FOR", "TOKEN"}}
	for _, each := range leases {
		rows = append(rows, []string{quoteKeyIfNeeded(each.Key), each.Pod, rules.FormatElapsed(each.Since, now),
			rules.FormatDuration(time.Duration(each.ValidForMs) * time.Millisecond), strconv.FormatInt(each.FencingToken, 10)})
	}
	fmt.Fprintln(out)
	text.PrintTable(out, "  ", rows)
}
