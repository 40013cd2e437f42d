package holdfast

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/holdfast-dev/holdfast/clients/go/internal/keyname"
)

// The functions in this file must return the same results in all client languages and versions. Otherwise two pods
// could disagree about a key's name or shard, and work on the same data.

// ShardOf maps a key to a shard number from 0 to of-1, where of is the number of shards. Like all Holdfast clients, it
// hashes the key with the algorithm of Java's String.hashCode.
func ShardOf(key string, of int) int {
	var hash int32
	for _, unit := range utf16.Encode([]rune(key)) {
		hash = 31*hash + int32(unit)
	}
	return floorMod(int64(hash), of)
}

func floorMod(number int64, divisor int) int {
	return (int(number%int64(divisor)) + divisor) % divisor
}

// keyName validates a key and returns the name to send to the sidecar: the key itself, or its hash if it exceeds the
// length limit of published sidecar versions.
func keyName(lock, key string) (string, error) {
	if key == "" || !utf8.ValidString(key) {
		return "", fmt.Errorf("%w: the key of the lock %q is %.256q; use a text in UTF-8 that is not empty", ErrRefused, lock, key)
	}
	return keyname.Of(key), nil
}

// fenceName builds the value of [Lease.Fence], in the format lock[/name][#slot]. name is the name of the key, and is
// empty for a leader or a shard.
func fenceName(lock, name string, slot int) string {
	if name != "" {
		lock += "/" + strings.ReplaceAll(strings.ReplaceAll(name, "%", "%25"), "#", "%23")
	}
	if slot != 0 {
		lock += "#" + strconv.Itoa(slot)
	}
	return lock
}
