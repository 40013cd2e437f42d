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

// owners returns the pods that have shards, by name.
func owners(lock cluster.Lock) (pods []string) {
	for _, turn := range lock.Holders() {
		pods = append(pods, turn.Pod)
	}
	slices.Sort(pods)
	return slices.Compact(pods)
}

// spread says how many shards have an owner, in few enough words for a list.
func spread(lock cluster.Lock) string {
	owned := fmt.Sprintf("%d of %d shards", lock.ShardCount()-len(rules.UnownedShards(lock)), lock.ShardCount())
	if pods := len(owners(lock)); pods > 0 {
		return owned + " on " + rules.FormatCount(pods, "pod")
	}
	return owned
}

func shardsHeadline(lock cluster.Lock) string {
	switch pods := rules.FormatCount(len(owners(lock)), "pod"); {
	case len(lock.Holders()) == 0:
		return fmt.Sprintf("none of its %d shards has an owner", lock.ShardCount())
	case len(rules.UnownedShards(lock)) == 0:
		return fmt.Sprintf("all %d shards have an owner, on %s", lock.ShardCount(), pods)
	}
	return spread(lock)
}

// shardFacts lists the owners only if no table of pods can.
func shardFacts(situation rules.LockSnapshot, assessment rules.Assessment) (rows [][]string) {
	if free := assessment.Shards.WithoutOwner; len(free) > 0 {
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
	for _, pod := range owners(situation.Lock) {
		if !slices.ContainsFunc(assessment.Pods, func(v rules.PodVerdict) bool { return v.Pod == pod && v.State == rules.PodHolding }) {
			rows = append(rows, []string{pod, rules.FormatShards(situation.Lock.ShardsOf(pod))})
		}
	}
	return rows
}

// moveRows has no tokens, because each shard has its own.
func moveRows(moves []rules.ShardMove, now time.Time) [][]string {
	rows := [][]string{{"FROM (" + now.Format("MST") + ")", "SHARDS", "HOLDER", "HELD THEM", "NOBODY BEFORE", "ENDED"}}
	for i := len(moves) - 1; i >= 0; i-- {
		move := moves[i]
		from, held, ended := course(move.TermWithGap, now)
		rows = append(rows, []string{from, rules.FormatRanges(move.Shards), move.Pod, held, gap(move.TermWithGap), ended})
	}
	return rows
}

// ofShard keeps the turns of one shard.
func ofShard(lock cluster.Lock, turns []rules.TermWithGap, typed string) ([]rules.TermWithGap, error) {
	shard, err := strconv.Atoi(typed)
	if !lock.IsSharded() {
		return nil, fmt.Errorf("%s has no shards; leave out --shard", lock.Metadata.Name)
	} else if err != nil || shard < 0 || shard >= lock.ShardCount() {
		return nil, fmt.Errorf("%s has no shard %q; write a number from 0 to %d", lock.Metadata.Name, typed, lock.ShardCount()-1)
	}
	return slices.DeleteFunc(turns, func(turn rules.TermWithGap) bool { return turn.SlotNumber() != shard }), nil
}
