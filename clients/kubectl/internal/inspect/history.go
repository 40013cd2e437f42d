package inspect

import (
	"context"
	"fmt"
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

type historyCommand struct {
	*cli.Session
	output *cli.OutputFlags
	// shard is the value of --shard, or nil for all shards.
	shard *string
}

// NewHistoryCommand returns the command "kubectl holdfast history".
func NewHistoryCommand(session *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "history (LOCK... | -l SELECTOR)",
		Short: "Show who held a lock when, and why each term ended",
		Long: `Shows the last terms of a lock, newest first: the pod, for how long it held, for how long nobody did before, and why
the term ended. Shards that moved together have one line. With -o, the newest term comes last.`,
	}
	c := &historyCommand{Session: session, output: session.AddOutputFlags(command, "turns", `pod/{.pod}{"\n"}`)}
	command.Flags().Func("shard", "Only the terms of the shard with this `number`, with their tokens", func(input string) error {
		c.shard = &input
		return nil
	})
	return session.RunPerLock(command, c.run)
}

func (c *historyCommand) run(_ context.Context, input string) error {
	out := c.Out
	s, lock, err := c.ReadLock(input, survey.OperatorLease)
	if err != nil {
		return err
	} else if lock.IsMutex() {
		return fmt.Errorf("%s has mode Mutex, and nothing records who held its keys; for the present, see kubectl holdfast keys %v", lock.Metadata.Name, lock)
	}
	terms := rules.TermHistory(lock)
	if c.shard != nil {
		terms, err = filterTermsByShard(lock, terms, *c.shard)
	}
	if err != nil {
		return err
	} else if !c.output.IsText() {
		return c.output.Print(map[string]any{"lock": lock.String(), "turns": terms, "warnings": s.Warnings()})
	}
	s.PrintWarnings(out)
	if len(terms) == 0 && lock.Status.Transitions == 0 {
		if isHolderUnknown(lock) {
			text.PrintLinef(out, "%s: no pod has reported that it holds it; see kubectl holdfast status %v", lock.Metadata.Name, lock)
		} else {
			text.PrintLinef(out, "%s: no pod has held it yet", lock.Metadata.Name)
		}
		return nil
	}
	if c.shard != nil {
		text.PrintLinef(out, "%s: the history has %s of shard %s", lock.Metadata.Name, rules.FormatCount(len(terms), "turn"), *c.shard)
	} else if lock.IsMultiCluster() { // Omit the total, because status.transitions counts only the terms of this cluster.
		text.PrintLinef(out, "%s: %s, as cluster %s saw them", lock.Metadata.Name, rules.FormatCount(len(terms), "turn"), lock.Status.Cluster)
	} else {
		text.PrintLinef(out, "%s: %d of %s", lock.Metadata.Name, len(terms), rules.FormatCount(max(len(terms), lock.Status.Transitions), "turn"))
	}
	if len(terms) > 0 && lock.IsSharded() && c.shard == nil {
		fmt.Fprintln(out)
		text.PrintTable(out, "  ", shardMoveRows(rules.GroupShardMoves(terms), s.Now))
	} else if len(terms) > 0 {
		fmt.Fprintln(out)
		text.PrintTable(out, "  ", termRows(lock, terms, s.Now))
	}
	return nil
}

func termRows(lock cluster.Lock, terms []rules.TermWithGap, now time.Time) [][]string {
	rows := [][]string{{"FROM (" + now.Format("MST") + ")", "", "HOLDER", "", "HELD IT", "NOBODY BEFORE", "TOKEN", "ENDED"}}
	if lock.IsMultiCluster() {
		rows[0][3] = "CLUSTER"
	}
	for _, term := range slices.Backward(terms) {
		from, held, ended := formatTermColumns(term, now)
		slot := ""
		if term.Slot != nil && !lock.IsSharded() {
			rows[0][1], slot = "SLOT", strconv.Itoa(*term.Slot)
		}
		rows = append(rows, []string{from, slot, term.Pod, clusterLabel(lock, term.Cluster), held, formatTimeWithoutHolder(term), strconv.FormatInt(term.FencingToken, 10), ended})
	}
	return rows
}

// formatTermColumns formats a term's start time, duration and end reason.
func formatTermColumns(term rules.TermWithGap, now time.Time) (from, held, ended string) {
	held, ended = "until now", string(term.EndReason)
	if !term.Since.IsZero() {
		from = term.Since.In(now.Location()).Format("Jan _2 15:04:05")
	}
	if term.Until != nil {
		held = rules.FormatElapsed(term.Since, *term.Until)
	}
	if term.Message != "" {
		ended += ": " + term.Message
	}
	return from, held, ended
}

func formatTimeWithoutHolder(term rules.TermWithGap) string {
	switch {
	case term.GapSeconds == nil:
		return "?"
	case term.AfterPause:
		return rules.FormatDuration(time.Duration(*term.GapSeconds)*time.Second) + ", paused"
	case *term.GapSeconds < 2: // Timestamps have only whole seconds, so such a short gap cannot be measured.
		return "under 2 s"
	}
	return rules.FormatDuration(time.Duration(*term.GapSeconds) * time.Second)
}
