// Package keys implements the commands "keys", "key" and "revoke", which send requests about the keys of a Mutex lock
// to sidecars. They use port forwarding, so Kubernetes RBAC decides per namespace who may run them.
package keys

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"holdfast.dev/kubectl-holdfast/internal/cli"
	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

const (
	// sidecarRequestTimeout limits the request to one pod's sidecar. It need not allow for an interactive login to the
	// cluster, because that has happened during earlier requests.
	sidecarRequestTimeout = 15 * time.Second
	maxResponseBytes      = 64 << 20
)

// sidecarStatusError is a sidecar's HTTP response with a status other than 200.
type sidecarStatusError struct {
	status       int
	Code, Detail string
}

func (r sidecarStatusError) Error() string {
	if r.Detail == "" {
		return fmt.Sprintf("status %d", r.status)
	}
	return fmt.Sprintf("status %d: %q", r.status, r.Detail)
}

// readMutexAndPods returns a Mutex lock, and those of its pods that have not finished and whose sidecar has run at
// least once. It fails for a lock of another mode.
func readMutexAndPods(session *cli.Session, name string) (cluster.Lock, []cluster.Pod, error) {
	s, lock, err := session.ReadLock(name, survey.PodsWithInjectLabel)
	if err != nil {
		return lock, nil, err
	} else if lock.IsSharded() {
		return lock, nil, fmt.Errorf("%s has mode Shards, and so no keys; kubectl holdfast status %v shows which pod has which shards", lock.Metadata.Name, lock)
	} else if !lock.IsMutex() {
		return lock, nil, fmt.Errorf("%s has mode Leader, and so no keys; see kubectl holdfast status %v", lock.Metadata.Name, lock)
	}
	return lock, slices.DeleteFunc(slices.Clone(s.LockSnapshot(lock).Pods), func(pod cluster.Pod) bool {
		hasRun := pod.IsSidecarRunning() || pod.SidecarStatus().ContainerID != ""
		return !pod.HasSidecar() || !hasRun || pod.IsFinished()
	}), s.RequirePods()
}

// callSidecar sends a request to a pod's sidecar by port forwarding, and decodes the JSON response. The path must be
// escaped. body is JSON, or nil.
func callSidecar[T any](api cluster.API, pod cluster.Pod, method, path string, body []byte) (none T, _ error) {
	if !pod.IsSidecarRunning() {
		return none, errors.New("its sidecar does not run")
	}
	api, cancel := api.WithTimeout(sidecarRequestTimeout)
	defer cancel()
	port := cmp.Or(pod.SidecarEnv("HOLDFAST_PORT"), "4040")
	return cluster.PortForward(api, pod, port, func(connection io.ReadWriter) (result T, _ error) {
		fmt.Fprintf(connection, "%s %s HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", method, path, len(body), body)
		response, err := http.ReadResponse(bufio.NewReader(io.LimitReader(connection, maxResponseBytes)), nil)
		if err != nil {
			return result, fmt.Errorf("port %s of the pod does not answer", port)
		}
		defer response.Body.Close()
		decoder := json.NewDecoder(response.Body)
		if response.StatusCode != http.StatusOK {
			statusErr := sidecarStatusError{status: response.StatusCode}
			_ = decoder.Decode(&statusErr) // The detail is optional.
			return result, statusErr
		}
		if err := decoder.Decode(&result); err != nil {
			return result, fmt.Errorf("its answer cannot be read: %w", err)
		}
		return result, nil
	})
}

func portForwardDeniedError(lock cluster.Lock) error {
	return fmt.Errorf("you may not forward ports in namespace %s, and only sidecars know keys\n"+
		"Ask for the rights get on pods and create on pods/portforward. The role edit has them, and view does not", lock.Metadata.Namespace)
}

// quoteKeyIfNeeded returns a key as one word of Bash, so that it can be pasted into a command, and cannot be mistaken
// for another key. Bash would cut the key at a NUL and so name a shorter key, so that escape is escaped again.
func quoteKeyIfNeeded(key string) string {
	isPlain := func(r rune) bool {
		return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("-_.:/@+=,%", r)
	}
	if !strings.ContainsFunc(key, func(r rune) bool { return !isPlain(r) }) {
		return key
	}
	quoted := strconv.Quote(key)
	if !strings.ContainsAny(quoted, "\\$`!") {
		return quoted
	}
	// Bash reads Go's escapes inside $'...'.
	return "$'" + strings.NewReplacer(`'`, `\'`, `\\`, `\\`, `\x00`, `\\x00`).Replace(quoted[1:len(quoted)-1]) + "'"
}
