// Package keyname computes the name under which a key is sent to the sidecar. The result must be the same in all client
// languages and versions.
package keyname

import (
	"crypto/sha256"
	"fmt"
)

// maxEscapedKeyBytes is the longest key that published sidecar versions accept, measured after percent-encoding.
const maxEscapedKeyBytes = 256

// Of returns the key itself, or its SHA-256 hash if the key exceeds the length limit of published sidecar versions.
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
