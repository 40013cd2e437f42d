package keys

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/kubectl"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// atOnce limits the processes of kubectl, of which each needs tens of megabytes.
const atOnce = 6

// List is "kubectl holdfast keys".
type List struct{ Clock survey.Clock }

// Name returns the word that selects the command.
func (*List) Name() string { return "keys" }

// Summary returns the command's line in the list of commands.
func (*List) Summary() string { return "lists who holds which key of a Mutex lock" }

// Help describes the command and its options.
func (*List) Help() string {
	return `usage: kubectl holdfast keys LOCK [-n NAMESPACE]

Asks the sidecar of each pod which keys it holds. If one does not answer, the command names it, and ends with code 1.
You need the right to forward ports of pods.
`
}

// Declare adds no options.
func (*List) Declare(*flag.FlagSet) {}

type lease struct {
	Key, pod                 string
	FencingToken, ValidForMs int64
	Since                    time.Time
}

type answer struct {
	Leases []lease
	err    error
}

// Run lists the keys.
func (c *List) Run(ctx context.Context, client *kubectl.Client, arguments []string, out io.Writer) error {
	if err := survey.Operands(arguments, "keys LOCK"); err != nil {
		return err
	}
	lock, pods, err := readMutex(client, c.Clock, arguments[0])
	if err != nil {
		return err
	}
	var leases []lease
	var silent []string
	for i, answer := range askAll(ctx, client, lock, pods) {
		pod := pods[i].Metadata.Name
		var refused refusal
		switch {
		case ctx.Err() != nil:
			return errors.New("interrupted")
		case kubectl.LacksRight(answer.err):
			return missingRight(lock)
		case errors.As(answer.err, &refused) && (refused.status == http.StatusNotFound || refused.status == http.StatusMethodNotAllowed):
			silent = append(silent, fmt.Sprintf("%s: its sidecar is too old to list keys; use kubectl holdfast key %v KEY, or upgrade it", pod, lock))
		case answer.err != nil:
			silent = append(silent, fmt.Sprintf("%s: %v", pod, answer.err))
		default:
			for _, each := range answer.Leases {
				each.pod = pod
				leases = append(leases, each)
			}
		}
	}
	for _, line := range silent {
		text.Linef(out, "!! %s", line)
	}
	if len(silent) > 0 {
		fmt.Fprintln(out)
	}
	text.Linef(out, "%s: %s held; %d of %s answered", lock.Metadata.Name, rules.Count(len(leases), "key"), len(pods)-len(silent), rules.Count(len(pods), "pod"))
	printLeases(out, leases, c.Clock.Now())
	if lock.IsShared() {
		fmt.Fprintln(out)
		text.Linef(out, "These are the keys of cluster %s. For a key in any cluster, see kubectl holdfast key %v KEY", lock.Status.Cluster, lock)
	}
	if len(silent) > 0 {
		return fmt.Errorf("the keys of %s are missing", rules.Count(len(silent), "pod"))
	}
	return nil
}

// askAll stops at a missing right, because it is missing for all pods.
func askAll(ctx context.Context, client *kubectl.Client, lock cluster.Lock, pods []cluster.Pod) []answer {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	answers, places := make([]answer, len(pods)), make(chan struct{}, atOnce)
	var calls []func()
	for i, pod := range pods {
		calls = append(calls, func() {
			places <- struct{}{}
			defer func() { <-places }()
			answers[i].err = ask(ctx, client, pod, "/v1/leases?lock="+url.QueryEscape(lock.Metadata.Name), &answers[i])
			if kubectl.LacksRight(answers[i].err) {
				stop()
			}
		})
	}
	survey.Together(calls...)
	return answers
}

func printLeases(out io.Writer, leases []lease, now time.Time) {
	if len(leases) == 0 {
		return
	}
	slices.SortStableFunc(leases, func(a, b lease) int { return cmp.Compare(a.Key, b.Key) })
	rows := [][]string{{"KEY", "HELD BY", "FOR", "VALID FOR", "TOKEN"}}
	for _, each := range leases {
		rows = append(rows, []string{show(each.Key), each.pod, rules.Ago(each.Since, now),
			rules.Span(time.Duration(each.ValidForMs) * time.Millisecond), strconv.FormatInt(each.FencingToken, 10)})
	}
	fmt.Fprintln(out)
	text.Table(out, "  ", rows)
}
