package cluster

import (
	"cmp"
	"slices"
)

// IsShards reports whether pods divide the shards of the lock among them.
func (l Lock) IsShards() bool {
	return l.Spec.Mode == "Shards"
}

// mostShards is above what the definition allows, and bounds the loops over a status that anybody may have written.
const mostShards = 1024

// ShardCount is the number in force. It differs from that of the spec while old pods live.
func (l Lock) ShardCount() int {
	return min(max(0, cmp.Or(l.Status.Shards, l.Spec.Shards)), mostShards)
}

// ShardsOf returns the shards that the status gives to a pod, in rising order.
func (l Lock) ShardsOf(pod string) (shards []int) {
	for _, turn := range l.Holders() {
		if turn.Pod == pod {
			shards = append(shards, turn.SlotNumber())
		}
	}
	slices.Sort(shards)
	return shards
}
