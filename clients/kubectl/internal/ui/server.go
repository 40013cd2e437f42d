package ui

import (
	"crypto/subtle"
	"embed"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path"
	"reflect"
	"regexp"
	"strings"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/survey"
)

//go:embed page
var pageFiles embed.FS

const (
	// maxSnapshotInterval is the longest time between two snapshots of a stream. They are sent even without a change,
	// because verdicts depend on the time, and the page takes its clock from them.
	maxSnapshotInterval = time.Second
	// snapshotDebounceDelay delays the snapshot after a change, so that one snapshot covers a whole hand-over, which
	// changes a lock and two pods.
	snapshotDebounceDelay = 100 * time.Millisecond
)

var (
	isLocalHost = regexp.MustCompile(`(?i)^(localhost|127\.0\.0\.1)(:\d+)?$`).MatchString
	isNamespace = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`).MatchString
	// contentTypes maps file extensions to MIME types. Package mime is not used, because it consults the system, and
	// some Windows installations map .js to text/plain.
	contentTypes = map[string]string{".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
)

// pageServer is the HTTP handler that serves the page's files and the stream of snapshots.
type pageServer struct {
	// secretPrefix is the random prefix of every URL path. It keeps out the computer's other users, who can reach the
	// port too.
	secretPrefix string
	get          getStreamFunc
	// selector is the label selector for locks.
	selector   string
	connection connectionInfo
}

// connectionInfo is the cluster's name and the user's connection flags, which the page gets as its module
// connection.js.
type connectionInfo struct {
	Cluster string `json:"cluster"`
	Options string `json:"options"`
}

func (s pageServer) ServeHTTP(out http.ResponseWriter, request *http.Request) {
	out.Header().Set("Cache-Control", "no-store")
	out.Header().Set("X-Content-Type-Options", "nosniff")
	// The rest of the policy is in index.html, but frame-ancestors works only as a header.
	out.Header().Set("Content-Security-Policy", "frame-ancestors 'none'")
	// Match the raw path, so that none with a percent escape, a dot segment or a double slash is accepted.
	sent, _, _ := strings.Cut(request.RequestURI, "?")
	switch {
	case !isLocalHost(request.Host):
		// Prevent DNS rebinding, in which another site makes its own host name resolve to this computer.
		http.Error(out, "open the page with the name 127.0.0.1 or localhost", http.StatusForbidden)
	case request.Method != http.MethodGet || request.Header.Get("Upgrade") != "":
		http.Error(out, "the page only reads", http.StatusForbidden)
	case len(sent) < len(s.secretPrefix) || subtle.ConstantTimeCompare([]byte(sent[:len(s.secretPrefix)]), []byte(s.secretPrefix)) != 1:
		http.Error(out, "kubectl holdfast ui has a new address at each start. Open the whole address that it has printed.", http.StatusNotFound)
	default:
		s.serve(out, request, sent[len(s.secretPrefix)-1:])
	}
}

func (s pageServer) serve(out http.ResponseWriter, request *http.Request, requestPath string) {
	if requestPath == "/pictures" {
		s.streamSnapshots(out, request)
		return
	}
	if requestPath == "/" {
		requestPath = "/index.html"
	}
	content, err := pageFiles.ReadFile("page" + requestPath)
	if err != nil {
		http.Error(out, "this address serves only the page, and the pictures that it draws", http.StatusForbidden)
		return
	}
	if requestPath == "/connection.js" {
		fields, _ := json.Marshal(s.connection) // Marshaling strings cannot fail.
		content = fmt.Appendf(nil, "export const connection = %s;\n", fields)
	}
	out.Header().Set("Content-Type", contentTypes[path.Ext(requestPath)]+"; charset=utf-8")
	out.Write(content)
}

// streamSnapshots writes a snapshot as one line of JSON after each change, until the browser disconnects. A lock that
// is unchanged since the previous line is sent as null. Of the browser's request, only the namespace reaches the API
// server. Headers are not forwarded, because one such as Impersonate-User would change the user's identity.
func (s pageServer) streamSnapshots(out http.ResponseWriter, request *http.Request) {
	ctx, namespace := request.Context(), request.URL.Query().Get("namespace")
	if namespace != "" && !isNamespace(namespace) {
		http.Error(out, "this is no name of a namespace", http.StatusBadRequest)
		return
	}
	out.Header().Set("Content-Type", "application/x-ndjson")
	source, began := startSnapshotSource(ctx, s.get, namespace, s.selector), time.Now()
	var sent map[string]*lockView
	for ctx.Err() == nil {
		// At the start of a stream, briefly omit the locks until node sets and the Lease have been polled once. A
		// reconnecting browser tab still shows that data from its previous stream, so locks without it would make the
		// page flicker.
		next := source.snapshot(time.Since(began) < maxSnapshotInterval)
		all := maps.Clone(next.Locks)
		for key, lock := range all {
			if reflect.DeepEqual(lock, sent[key]) {
				next.Locks[key] = nil
			}
		}
		sent = all
		if json.NewEncoder(out).Encode(next) != nil || http.NewResponseController(out).Flush() != nil {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(maxSnapshotInterval):
		case <-source.changed:
			survey.SystemClock{}.Sleep(ctx, snapshotDebounceDelay)
		}
	}
}
