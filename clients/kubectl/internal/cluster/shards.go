package cluster

import (
	"cmp"
	"slices"
)

// IsSharded reports whether the lock has mode Shards, in which pods divide its shards among them.
func (l Lock) IsSharded() bool {
	return l.Spec.Mode == "Shards"
}

// maxShards caps the shard count, so that loops stay bounded even if somebody has written a bogus status. It is above
// the CRD's own limit.
const maxShards = 1024

// ShardCount returns the shard count currently in effect. A change of spec.shards takes effect only when the pods that
// use the old count are gone.
func (l Lock) ShardCount() int {
	return min(max(0, cmp.Or(l.Status.Shards, l.Spec.Shards)), maxShards)
}

// ShardsOf returns the shards that a pod owns according to the lock's status, in ascending order.
func (l Lock) ShardsOf(pod string) (shards []int) {
	for _, term := range l.Holders() {
		if term.Pod == pod {
			shards = append(shards, term.SlotNumber())
		}
	}
	slices.Sort(shards)
	return shards
}
