package holdfast

import (
	"encoding/json"
	"errors"
	"os"
	"testing"
)

func TestFormatsMatchTheVectors(t *testing.T) {
	var vectors struct {
		Keys []struct {
			Key, Name, Fence string
			Shards           map[int]int
		}
		IDs []struct {
			ID        int64
			Of, Shard int
		}
		Fences []struct {
			Lock, Key, Fence string
			Slot             int
		}
	}
	text, err := os.ReadFile("../conformance/vectors.json")
	if err = errors.Join(err, json.Unmarshal(text, &vectors)); err != nil {
		t.Fatal(err)
	}
	for _, v := range vectors.Keys {
		if name, _ := keyName("orders", v.Key); name != v.Name || fenceName("orders", name, 0) != v.Fence {
			t.Errorf("%q has the name %q and the fence %q", v.Key, name, fenceName("orders", name, 0))
		}
		for of, want := range v.Shards {
			if got := ShardOf(v.Key, of); got != want {
				t.Errorf("ShardOf(%q, %d) = %d, want %d", v.Key, of, got, want)
			}
		}
	}
	for _, v := range vectors.IDs {
		if !(Shard{slot: v.Shard, shardCount: v.Of}).OwnsID(v.ID) {
			t.Errorf("shard %d of %d does not own %d", v.Shard, v.Of, v.ID)
		}
	}
	for _, v := range vectors.Fences {
		if got := fenceName(v.Lock, v.Key, v.Slot); got != v.Fence {
			t.Errorf("the fence is %q, want %q", got, v.Fence)
		}
	}
}

func TestKeysThatAreNoTextAreRefused(t *testing.T) {
	for _, key := range []string{"", "\xff"} {
		if _, err := keyName("orders", key); !errors.Is(err, ErrRefused) {
			t.Errorf("keyName(%q) = %v", key, err)
		}
	}
}
