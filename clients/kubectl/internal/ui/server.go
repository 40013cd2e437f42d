package ui

import (
	"context"
	"crypto/subtle"
	"embed"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

//go:embed page
var page embed.FS

const (
	holdfastAPI      = "apis/holdfast.dev/v1alpha1"
	namespacePattern = `[a-z0-9]([-a-z0-9]*[a-z0-9])?`
	inNamespace      = `(namespaces/` + namespacePattern + `/)?`
)

// A list is one that the page reads. The server sets its selector, so no request gets other objects.
type list struct {
	path            *regexp.Regexp
	selector, value string
}

var lists = []list{
	{path: regexp.MustCompile(`^/` + regexp.QuoteMeta(holdfastAPI) + `/` + inNamespace + `(distributedlocks|redisnodesets)$`)},
	{regexp.MustCompile(`^/api/v1/` + inNamespace + `pods$`), "labelSelector", cluster.InjectLabel + "=true"},
	{regexp.MustCompile(`^/api/v1/` + inNamespace + `events$`), "fieldSelector", "involvedObject.kind=DistributedLock"},
	{regexp.MustCompile(`^/apis/coordination\.k8s\.io/v1/leases$`), "fieldSelector", "metadata.name=holdfast-operator"},
}

var (
	isLocalHost = regexp.MustCompile(`(?i)^(localhost|127\.0\.0\.1)(:\d+)?$`).MatchString
	// The package mime asks the system, and some installations of Windows call a script text/plain.
	contentTypes = map[string]string{".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
)

// server answers the browser.
type server struct {
	// prefix begins each path. It is a secret, because all users of a computer reach its ports.
	prefix string
	get    func(ctx context.Context, target string) (*http.Response, error)
	// selector is the label selector for locks.
	selector   string
	connection connection
}

// connection is the content of the page's module connection.js.
type connection struct {
	Cluster string `json:"cluster"`
	Options string `json:"options"`
}

func (s server) ServeHTTP(out http.ResponseWriter, request *http.Request) {
	out.Header().Set("Cache-Control", "no-store")
	out.Header().Set("X-Content-Type-Options", "nosniff")
	// The page has the rest of its policy in itself. This part works only as a header.
	out.Header().Set("Content-Security-Policy", "frame-ancestors 'none'")
	// Paths are compared as they were sent. So none with an escape, a dot segment or a double slash matches.
	sent, _, _ := strings.Cut(request.RequestURI, "?")
	switch {
	case !isLocalHost(request.Host):
		// A foreign page can make its own name lead to this computer.
		refuse(out, http.StatusForbidden, "open the page with the name 127.0.0.1 or localhost")
	case request.Method != http.MethodGet || request.Header.Get("Upgrade") != "":
		refuse(out, http.StatusForbidden, "the page only reads")
	case len(sent) < len(s.prefix) || subtle.ConstantTimeCompare([]byte(sent[:len(s.prefix)]), []byte(s.prefix)) != 1:
		refuse(out, http.StatusNotFound, "open the whole address that kubectl holdfast ui has printed; it is new at each start")
	default:
		s.serve(out, request, sent[len(s.prefix)-1:])
	}
}

func (s server) serve(out http.ResponseWriter, request *http.Request, wanted string) {
	for _, list := range lists {
		if list.path.MatchString(wanted) {
			if s.selector != "" && path.Base(wanted) == "distributedlocks" {
				list.selector, list.value = "labelSelector", s.selector
			}
			s.pass(out, request, wanted+"?"+list.query(request.URL.Query()))
			return
		}
	}
	if wanted == "/" {
		wanted = "/index.html"
	}
	content, err := page.ReadFile("page" + wanted)
	if err != nil {
		refuse(out, http.StatusForbidden, "this address serves only the page, and the lists that it shows")
		return
	}
	if wanted == "/connection.js" {
		fields, _ := json.Marshal(s.connection) // It has only strings.
		content = fmt.Appendf(nil, "export const connection = %s;\n", fields)
	}
	out.Header().Set("Content-Type", contentTypes[path.Ext(wanted)]+"; charset=utf-8")
	out.Write(content)
}

func (l list) query(asked url.Values) string {
	query := url.Values{}
	for _, name := range []string{"watch", "resourceVersion", "allowWatchBookmarks", "timeoutSeconds"} {
		if asked.Has(name) {
			query.Set(name, asked.Get(name))
		}
	}
	if l.selector != "" {
		query.Set(l.selector, l.value)
	}
	return query.Encode()
}

// pass makes a new request, so no header of the browser reaches the API server. Impersonate-User would be one.
func (s server) pass(out http.ResponseWriter, asked *http.Request, target string) {
	answer, err := s.get(asked.Context(), target)
	if err != nil {
		refuse(out, http.StatusBadGateway, "the API server does not respond: "+err.Error())
		return
	}
	defer answer.Body.Close()
	out.Header().Set("Content-Type", "application/json")
	// The page takes its time from this header.
	if date := answer.Header.Get("Date"); date != "" {
		out.Header().Set("Date", date)
	}
	out.WriteHeader(answer.StatusCode)
	stream := flushing{out}
	// A watch may have nothing to say for minutes, and the page waits for its headers.
	stream.Write(nil)
	io.Copy(stream, answer.Body)
}

type flushing struct{ out http.ResponseWriter }

func (f flushing) Write(part []byte) (int, error) {
	written, err := f.out.Write(part)
	if err != nil {
		return written, err
	}
	return written, http.NewResponseController(f.out).Flush()
}

// refuse answers as the API server does, so the page shows the message.
func refuse(out http.ResponseWriter, code int, message string) {
	out.Header().Set("Content-Type", "application/json")
	out.WriteHeader(code)
	json.NewEncoder(out).Encode(map[string]any{"kind": "Status", "code": code, "message": message})
}
