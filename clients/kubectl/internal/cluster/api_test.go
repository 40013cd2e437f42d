package cluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"holdfast.dev/kubectl-holdfast/internal/kubectl"
)

// Otherwise a pod that runs would seem to be gone.
func TestPodsAreFoundOnAServerBehindAPath(t *testing.T) {
	if _, err := exec.LookPath("kubectl"); err != nil && os.Getenv("CI") == "" {
		t.Skip("install kubectl")
	}
	routes := http.NewServeMux()
	routes.HandleFunc("/clusters/a/api/v1/namespaces/shop/pods/till", func(out http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(out, `{"metadata":{"uid":"1"}}`)
	})
	server := httptest.NewServer(routes)
	defer server.Close()
	config := filepath.Join(t.TempDir(), "config")
	text := "{current-context: a, contexts: [{name: a, context: {cluster: a}}], clusters: [{name: a, cluster: {server: '%s/clusters/a'}}]}"
	if err := os.WriteFile(config, fmt.Appendf(nil, text, server.URL), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KUBECONFIG", config)
	api := API{Client: &kubectl.Client{}}
	var pod Pod
	pod.Metadata.Namespace, pod.Metadata.Name, pod.Metadata.UID = "shop", "till", "1"

	if _, err := api.Reread(pod); err != nil {
		t.Errorf("reading the pod: %v", err)
	}
	if err := api.Delete(pod); err != nil {
		t.Errorf("deleting the pod: %v", err)
	}
}
