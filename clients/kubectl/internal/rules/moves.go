package rules

import (
	"slices"
	"time"
)

// shardMoveGroupingWindow is the maximum difference between the start times, and between the end times, of terms that
// are grouped into one ShardMove.
const shardMoveGroupingWindow = 2 * time.Second

// A ShardMove groups the terms of the shards that one pod acquired together, and lost together for the same reason. It
// has the timestamps of the first of these terms, and the longest of their gaps.
type ShardMove struct {
	TermWithGap
	Shards []int `json:"shards"`
}

// GroupShardMoves groups the terms of a sharded lock into moves, oldest first.
func GroupShardMoves(terms []TermWithGap) []ShardMove {
	moves := []ShardMove{}
	for _, term := range terms {
		index := slices.IndexFunc(moves, func(move ShardMove) bool { return move.canInclude(term) })
		if index < 0 {
			moves = append(moves, ShardMove{term, []int{term.SlotNumber()}})
			continue
		}
		move := &moves[index]
		move.Shards = append(move.Shards, term.SlotNumber())
		slices.Sort(move.Shards)
		if term.GapSeconds != nil && (move.GapSeconds == nil || *term.GapSeconds > *move.GapSeconds) {
			move.GapSeconds = term.GapSeconds
		}
	}
	return moves
}

func (m ShardMove) canInclude(term TermWithGap) bool {
	isNear := func(a, b time.Time) bool { return a.Sub(b).Abs() <= shardMoveGroupingWindow }
	endsAlike := m.Until == nil && term.Until == nil || m.Until != nil && term.Until != nil && isNear(*m.Until, *term.Until)
	return m.Pod == term.Pod && m.EndReason == term.EndReason && m.Message == term.Message && isNear(m.Since, term.Since) && endsAlike &&
		!slices.Contains(m.Shards, term.SlotNumber())
}
