package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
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

// reader carries out keys and key.
type reader struct {
	*cli.Session
	output *cli.OutputFlags
}

// List returns "kubectl holdfast keys".
func List(session *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "keys (LOCK... | -l SELECTOR)",
		Short: "List who holds which key of a Mutex lock",
		Long: `Asks the sidecar of each pod which keys it holds. If one does not respond, the command names it, and ends with code 1.
You need the right to forward ports of pods.`,
	}
	return session.RunPerLock(command, reader{session, session.AddOutputFlags(command, "keys", `{.key}{"\n"}`)}.list)
}

type lease struct {
	Key          string    `json:"key"`
	Pod          string    `json:"pod"`
	FencingToken int64     `json:"fencingToken"`
	ValidForMs   int64     `json:"validForMs"`
	Since        time.Time `json:"since"`
}

type answer struct {
	Leases []lease
	err    error
}

func (c reader) list(ctx context.Context, typed string) error {
	lock, pods, err := readMutex(c.Session, typed)
	if err != nil {
		return err
	}
	leases, silent := []lease{}, []string{}
	for i, answer := range askAll(c.API, lock, pods) {
		pod := pods[i].Metadata.Name
		var refused refusal
		switch {
		case ctx.Err() != nil:
			return cluster.ErrInterrupted
		case cluster.IsRBACDenied(answer.err):
			return missingRight(lock)
		case errors.As(answer.err, &refused) && (refused.status == http.StatusNotFound || refused.status == http.StatusMethodNotAllowed):
			silent = append(silent, fmt.Sprintf("%s: its sidecar is too old to list keys; use kubectl holdfast key %v KEY, or upgrade it", pod, lock))
		case answer.err != nil:
			silent = append(silent, fmt.Sprintf("%s: %v", pod, answer.err))
		default:
			for _, each := range answer.Leases {
				each.Pod = pod
				leases = append(leases, each)
			}
		}
	}
	slices.SortStableFunc(leases, func(a, b lease) int { return cmp.Compare(a.Key, b.Key) })
	if len(silent) > 0 {
		err = fmt.Errorf("the keys of %s are missing", rules.FormatCount(len(silent), "pod"))
	}
	if !c.output.IsText() {
		return errors.Join(c.output.Print(map[string]any{"lock": lock.String(), "keys": leases, "warnings": silent}), err)
	}
	out := c.Out
	for _, line := range silent {
		text.PrintLinef(out, "!! %s", line)
	}
	if len(silent) > 0 {
		fmt.Fprintln(out)
	}
	text.PrintLinef(out, "%s: %s held; %d of %s answered", lock.Metadata.Name, rules.FormatCount(len(leases), "key"), len(pods)-len(silent), rules.FormatCount(len(pods), "pod"))
	printLeases(c.RawOut, leases, c.Clock.Now())
	if lock.IsMultiCluster() {
		fmt.Fprintln(out)
		text.PrintLinef(out, "These are the keys of cluster %s. For a key in any cluster, see kubectl holdfast key %v KEY", lock.Status.Cluster, lock)
	}
	return err
}

func askAll(api cluster.API, lock cluster.Lock, pods []cluster.Pod) []answer {
	answers := make([]answer, len(pods))
	survey.ForEachConcurrently(len(pods), func(i int) {
		response, err := ask[answer](api, pods[i], "/v1/leases?lock="+url.QueryEscape(lock.Metadata.Name))
		answers[i] = answer{response.Leases, err}
	})
	return answers
}

func printLeases(out io.Writer, leases []lease, now time.Time) {
	if len(leases) == 0 {
		return
	}
	rows := [][]string{{"KEY", "HELD BY", "FOR", "VALID FOR", "TOKEN"}}
	for _, each := range leases {
		rows = append(rows, []string{show(each.Key), each.Pod, rules.FormatElapsed(each.Since, now),
			rules.FormatDuration(time.Duration(each.ValidForMs) * time.Millisecond), strconv.FormatInt(each.FencingToken, 10)})
	}
	fmt.Fprintln(out)
	text.PrintTable(out, "  ", rows)
}
