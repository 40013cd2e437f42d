package rules

import (
	"math/rand"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestRangesCanBeReadBackAndAreShortest(t *testing.T) {
	for seed := range int64(300) {
		random := rand.New(rand.NewSource(seed))
		numbers := random.Perm(64)[:1+random.Intn(64)]
		slices.Sort(numbers)
		var read []int
		for part := range strings.SplitSeq(FormatRanges(numbers), ", ") {
			ends := strings.Split(part, "-")
			first, _ := strconv.Atoi(ends[0])
			last, _ := strconv.Atoi(ends[len(ends)-1])
			if slices.Contains(read, first-1) || len(ends) > 1 && first == last {
				t.Errorf("seed %d: %s could be shorter", seed, FormatRanges(numbers))
			}
			for number := first; number <= last; number++ {
				read = append(read, number)
			}
		}
		assertEqual(t, "seed "+strconv.FormatInt(seed, 10), read, numbers)
	}
}

func TestEachTurnIsInOneMoveOfItsPod(t *testing.T) {
	for seed := range int64(300) {
		random := rand.New(rand.NewSource(seed))
		var terms []TermWithGap
		want, got := map[string]int{}, map[string]int{}
		for range random.Intn(80) {
			pod, shard := string(rune('a'+random.Intn(3))), random.Intn(16)
			terms = append(terms, TermWithGap{Pod: pod, Slot: &shard, Since: time.Unix(random.Int63n(10), 0)})
			want[pod+strconv.Itoa(shard)]++
		}
		for _, move := range GroupShardMoves(terms) {
			for _, shard := range slices.Compact(move.Shards) {
				got[move.Pod+strconv.Itoa(shard)]++
			}
		}
		assertEqual(t, "seed "+strconv.FormatInt(seed, 10), got, want)
	}
}
