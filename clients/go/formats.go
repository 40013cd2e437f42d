package holdfast

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/holdfast-dev/holdfast/clients/go/internal/keyname"
)

// The results of this file are the same in all languages and versions, or two pods could work on the same row.

// ShardOf returns the shard of a key, from 0 to of-1. It uses the hash of Java's String.hashCode, as all clients do.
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

// keyName returns the key itself, or its hash if it is too long for released sidecars.
func keyName(key string) (string, error) {
	if key == "" || !utf8.ValidString(key) {
		return "", fmt.Errorf("%w: the key is %q; use a text in UTF-8 that is not empty", ErrRefused, key)
	}
	return keyname.Of(key), nil
}

// fenceName takes an empty name for a leader or a shard.
func fenceName(lock, name string, slot int) string {
	if name != "" {
		lock += "/" + strings.ReplaceAll(strings.ReplaceAll(name, "%", "%25"), "#", "%23")
	}
	if slot != 0 {
		lock += "#" + strconv.Itoa(slot)
	}
	return lock
}
