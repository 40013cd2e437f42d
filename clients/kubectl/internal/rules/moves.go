package rules

import (
	"slices"
	"time"
)

// atOnce is how far apart the times of shards that move together may be.
const atOnce = 2 * time.Second

// Move stands for the turns of shards that one pod got together, and lost together for the same reason. It has the times
// of the first of them, and the longest gap.
type Move struct {
	Turn
	Shards []int `json:"shards"`
}

// Moves joins the turns of a Shards lock, newest last.
func Moves(turns []Turn) []Move {
	moves := []Move{}
	for _, turn := range turns {
		index := slices.IndexFunc(moves, func(move Move) bool { return move.takes(turn) })
		if index < 0 {
			moves = append(moves, Move{turn, []int{turn.SlotNumber()}})
			continue
		}
		move := &moves[index]
		move.Shards = append(move.Shards, turn.SlotNumber())
		slices.Sort(move.Shards)
		if turn.GapSeconds != nil && (move.GapSeconds == nil || *turn.GapSeconds > *move.GapSeconds) {
			move.GapSeconds = turn.GapSeconds
		}
	}
	return moves
}

func (m Move) takes(turn Turn) bool {
	isNear := func(a, b time.Time) bool { return a.Sub(b).Abs() <= atOnce }
	endsAlike := m.Until == nil && turn.Until == nil || m.Until != nil && turn.Until != nil && isNear(*m.Until, *turn.Until)
	return m.Pod == turn.Pod && m.Ended == turn.Ended && m.Message == turn.Message && isNear(m.Since, turn.Since) && endsAlike &&
		!slices.Contains(m.Shards, turn.SlotNumber())
}
