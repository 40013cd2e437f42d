package cluster

import (
	"cmp"
	"slices"
)

// IsSharded reports whether pods divide the shards of the lock among them.
func (l Lock) IsSharded() bool {
	return l.Spec.Mode == "Shards"
}

// maxShards is above what the definition allows, and bounds the loops over a status that anybody may have written.
const maxShards = 1024

// ShardCount is the number in force. It differs from that of the spec while old pods live.
func (l Lock) ShardCount() int {
	return min(max(0, cmp.Or(l.Status.Shards, l.Spec.Shards)), maxShards)
}

// ShardsOf returns the shards that the status gives to a pod, in rising order.
func (l Lock) ShardsOf(pod string) (shards []int) {
	for _, term := range l.Holders() {
		if term.Pod == pod {
			shards = append(shards, term.SlotNumber())
		}
	}
	slices.Sort(shards)
	return shards
}
