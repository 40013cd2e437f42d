package inspect

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// shardOwners returns the sorted names of the pods that own shards.
func shardOwners(lock cluster.Lock) (pods []string) {
	for _, term := range lock.Holders() {
		pods = append(pods, term.Pod)
	}
	slices.Sort(pods)
	return slices.Compact(pods)
}

// formatShardOwnership returns a short summary such as "6 of 8 shards on 2 pods".
func formatShardOwnership(lock cluster.Lock) string {
	owned := fmt.Sprintf("%d of %d shards", lock.ShardCount()-len(rules.UnownedShards(lock)), lock.ShardCount())
	if pods := len(shardOwners(lock)); pods > 0 {
		return owned + " on " + rules.FormatCount(pods, "pod")
	}
	return owned
}

func shardsHeadline(lock cluster.Lock) string {
	switch pods := rules.FormatCount(len(shardOwners(lock)), "pod"); {
	case len(lock.Holders()) == 0:
		return fmt.Sprintf("none of its %d shards has an owner", lock.ShardCount())
	case len(rules.UnownedShards(lock)) == 0:
		return fmt.Sprintf("all %d shards have an owner, on %s", lock.ShardCount(), pods)
	}
	return formatShardOwnership(lock)
}

// shardDetailRows returns the label and value rows for the status of a sharded lock. They list the shards without an
// owner, and the pods without a shard. The separate table of pods normally shows who owns the other shards. If that
// table does not show an owner as a holder, the owner gets a row here, with its shards.
func shardDetailRows(snapshot rules.LockSnapshot, assessment rules.Assessment) (rows [][]string) {
	if free := assessment.Shards.UnownedShards; len(free) > 0 {
		rows = append(rows, []string{"without an owner", rules.FormatShards(free)})
	}
	var spare []string
	for _, verdict := range assessment.Pods {
		if verdict.State != rules.PodHolding && verdict.State != rules.PodDisabled && verdict.State != rules.PodEnded {
			spare = append(spare, verdict.Pod)
		}
	}
	if len(spare) > 0 {
		rows = append(rows, []string{"without a shard", text.AbbreviateList(spare)})
	}
	for _, pod := range shardOwners(snapshot.Lock) {
		if !slices.ContainsFunc(assessment.Pods, func(p rules.PodVerdict) bool { return p.Pod == pod && p.State == rules.PodHolding }) {
			rows = append(rows, []string{pod, rules.FormatShards(snapshot.Lock.ShardsOf(pod))})
		}
	}
	return rows
}

// shardMoveRows returns the history table of a sharded lock, newest first. It omits fencing tokens, because each shard
// has its own.
func shardMoveRows(moves []rules.ShardMove, now time.Time) [][]string {
	rows := [][]string{{"FROM (" + now.Format("MST") + ")", "SHARDS", "HOLDER", "HELD THEM", "NOBODY BEFORE", "ENDED"}}
	for _, move := range slices.Backward(moves) {
		from, held, ended := formatTermColumns(move.TermWithGap, now)
		rows = append(rows, []string{from, rules.FormatRanges(move.Shards), move.Pod, held, formatTimeWithoutHolder(move.TermWithGap), ended})
	}
	return rows
}

// filterTermsByShard validates the value of --shard, and returns the terms of that shard.
func filterTermsByShard(lock cluster.Lock, terms []rules.TermWithGap, input string) ([]rules.TermWithGap, error) {
	shard, err := strconv.Atoi(input)
	if !lock.IsSharded() {
		return nil, fmt.Errorf("%s has no shards; leave out --shard", lock.Metadata.Name)
	} else if err != nil || shard < 0 || shard >= lock.ShardCount() {
		return nil, fmt.Errorf("%s has no shard %q; write a number from 0 to %d", lock.Metadata.Name, input, lock.ShardCount()-1)
	}
	return slices.DeleteFunc(terms, func(term rules.TermWithGap) bool { return term.SlotNumber() != shard }), nil
}
