// Package keyname computes the name under which a sidecar knows a key. It is the same in all languages and versions.
package keyname

import (
	"crypto/sha256"
	"fmt"
)

const maxEscapedKeyBytes = 256

// Of returns the key itself, or its hash if it is too long for released sidecars.
func Of(key string) string {
	escapedLength := len(key)
	for _, b := range []byte(key) {
		if b <= ' ' || b >= 0x7f || b == '%' || b == '#' {
			escapedLength += 2
		}
	}
	if escapedLength > maxEscapedKeyBytes {
		return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(key)))
	}
	return key
}
