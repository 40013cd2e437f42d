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
	// maxSnapshotInterval is the longest pause of a stream. Verdicts change with time, and the page takes its time from the pictures.
	maxSnapshotInterval = time.Second
	// snapshotDebounceDelay lets one picture show a hand-over, which changes a lock and two pods.
	snapshotDebounceDelay = 100 * time.Millisecond
)

var (
	isLocalHost = regexp.MustCompile(`(?i)^(localhost|127\.0\.0\.1)(:\d+)?$`).MatchString
	isNamespace = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`).MatchString
	// The package mime asks the system, and some installations of Windows call a script text/plain.
	contentTypes = map[string]string{".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
)

// pageServer answers the browser.
type pageServer struct {
	// secretPrefix begins each path. It is a secret, because all users of a computer reach its ports.
	secretPrefix string
	get          getStreamFunc
	// selector is the label selector for locks.
	selector   string
	connection connectionInfo
}

// connectionInfo is the content of the page's module connection.js.
type connectionInfo struct {
	Cluster string `json:"cluster"`
	Options string `json:"options"`
}

func (s pageServer) ServeHTTP(out http.ResponseWriter, request *http.Request) {
	out.Header().Set("Cache-Control", "no-store")
	out.Header().Set("X-Content-Type-Options", "nosniff")
	// The page has the rest of its policy in itself. This part works only as a header.
	out.Header().Set("Content-Security-Policy", "frame-ancestors 'none'")
	// Paths are compared as they were sent. So none with an escape, a dot segment or a double slash matches.
	sent, _, _ := strings.Cut(request.RequestURI, "?")
	switch {
	case !isLocalHost(request.Host):
		// A foreign page can make its own name lead to this computer.
		writeError(out, http.StatusForbidden, "open the page with the name 127.0.0.1 or localhost")
	case request.Method != http.MethodGet || request.Header.Get("Upgrade") != "":
		writeError(out, http.StatusForbidden, "the page only reads")
	case len(sent) < len(s.secretPrefix) || subtle.ConstantTimeCompare([]byte(sent[:len(s.secretPrefix)]), []byte(s.secretPrefix)) != 1:
		writeError(out, http.StatusNotFound, "open the whole address that kubectl holdfast ui has printed; it is new at each start")
	default:
		s.serve(out, request, sent[len(s.secretPrefix)-1:])
	}
}

func (s pageServer) serve(out http.ResponseWriter, request *http.Request, wanted string) {
	if wanted == "/pictures" {
		s.streamSnapshots(out, request)
		return
	}
	if wanted == "/" {
		wanted = "/index.html"
	}
	content, err := pageFiles.ReadFile("page" + wanted)
	if err != nil {
		writeError(out, http.StatusForbidden, "this address serves only the page, and the pictures that it draws")
		return
	}
	if wanted == "/connection.js" {
		fields, _ := json.Marshal(s.connection) // It has only strings.
		content = fmt.Appendf(nil, "export const connection = %s;\n", fields)
	}
	out.Header().Set("Content-Type", contentTypes[path.Ext(wanted)]+"; charset=utf-8")
	out.Write(content)
}

// streamSnapshots writes a picture as a line of JSON after each change, until the browser closes the connection. Of the request, only
// the namespace reaches the API server. No header does, and Impersonate-User would be one.
func (s pageServer) streamSnapshots(out http.ResponseWriter, request *http.Request) {
	ctx, namespace := request.Context(), request.URL.Query().Get("namespace")
	if namespace != "" && !isNamespace(namespace) {
		writeError(out, http.StatusBadRequest, "this is no name of a namespace")
		return
	}
	out.Header().Set("Content-Type", "application/x-ndjson")
	source, began := startSnapshotSource(ctx, s.get, namespace, s.selector), time.Now()
	var sent map[string]*lockView
	for ctx.Err() == nil {
		// A tab that returns has node sets and Events already. A short wait for the new ones avoids a flicker.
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

// writeError writes a message that the page shows.
func writeError(out http.ResponseWriter, code int, message string) {
	out.Header().Set("Content-Type", "application/json")
	out.WriteHeader(code)
	json.NewEncoder(out).Encode(map[string]any{"kind": "Status", "code": code, "message": message})
}
