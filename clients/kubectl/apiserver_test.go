package main

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/util/keyutil"
)

// realAPIServer is a real kube-apiserver with Holdfast's CRDs, but without controllers. The plugin reaches it as it
// would reach Rancher: through a proxy that requires a path prefix, with a token from an exec credential plugin.
type realAPIServer struct {
	folder, address string
	client          *http.Client
	environment     []string
}

const proxyPathPrefix = "/k8s/clusters/c-1"

// TestMain runs the plugin instead of the tests if the test binary is started under one of the plugin's names.
func TestMain(m *testing.M) {
	if strings.HasSuffix(os.Args[0], "-holdfast") {
		main()
	}
	m.Run()
}

func startAPIServer(t testing.TB) *realAPIServer {
	for _, program := range []string{"etcd", "kube-apiserver", "kubectl"} {
		if _, err := exec.LookPath(program); err != nil && os.Getenv("CI") == "" {
			t.Skipf("%s is missing; run .ci/programs", program)
		}
	}
	folder, ports := t.TempDir(), freePorts(3)
	etcd, key := "http://127.0.0.1:"+ports[0], writeFile(t, folder, "key", string(must(keyutil.MakeEllipticPrivateKeyPEM())))
	startProcess(t, exec.Command("etcd", "--data-dir", folder+"/etcd", "--unsafe-no-fsync", "--listen-client-urls", etcd, "--advertise-client-urls", etcd,
		"--listen-peer-urls", "http://127.0.0.1:"+ports[1]))
	startProcess(t, exec.Command("kube-apiserver", "--etcd-servers", etcd, "--cert-dir", folder, "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
		"--endpoint-reconciler-type=none", "--secure-port", ports[2], "--authorization-mode=RBAC", "--disable-admission-plugins=ServiceAccount",
		"--token-auth-file", writeFile(t, folder, "tokens", "secret,admin,1,system:masters"), "--service-cluster-ip-range=10.0.0.0/24",
		"--service-account-issuer=https://localhost", "--service-account-key-file", key, "--service-account-signing-key-file", key))
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}
	s := &realAPIServer{folder: folder, address: "https://127.0.0.1:" + ports[2], client: &http.Client{Transport: transport}}
	proxy := httputil.NewSingleHostReverseProxy(must(url.Parse(s.address)))
	proxy.Transport, proxy.ErrorLog = transport, log.New(io.Discard, "", 0)
	front := httptest.NewUnstartedServer(http.StripPrefix(proxyPathPrefix, proxy))
	front.EnableHTTP2, front.Config.ErrorLog = true, proxy.ErrorLog
	front.StartTLS()
	t.Cleanup(front.Close)
	s.installPlugin(t, front.URL+proxyPathPrefix)
	eventually(t, "the API server is ready", func() bool { return s.sendDirect("GET", "/readyz", nil) == nil })
	s.expect(t, "kubectl create -f ../../crds/distributedlocks.holdfast.dev-v1.yml -f ../../crds/redisnodesets.holdfast.dev-v1.yml", 0)
	eventually(t, "the CRDs are served", func() bool {
		return s.sendDirect("GET", "/openapi/v3"+holdfastAPIPath, nil) == nil && s.sendDirect("GET", holdfastAPIPath+"/distributedlocks", nil) == nil && s.sendDirect("GET", holdfastAPIPath+"/redisnodesets", nil) == nil
	})
	return s
}

func (s *realAPIServer) installPlugin(t testing.TB, server string) {
	login := writeFile(t, s.folder, "login", `#!/bin/sh
eval "$LOGIN"
echo '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {"token": "secret"}}'`)
	config := writeFile(t, s.folder, "config", `
current-context: prod
contexts: [{name: prod, context: {cluster: prod, user: admin, namespace: shop}}]
clusters: [{name: prod, cluster: {server: "`+server+`", insecure-skip-tls-verify: true}}]
users: [{name: admin, user: {exec: {apiVersion: client.authentication.k8s.io/v1, command: "`+login+`", interactiveMode: IfAvailable}}}]`)
	s.environment = append(os.Environ(), "KUBECONFIG="+config, "KUBECACHEDIR="+s.folder, "PATH="+s.folder+":"+os.Getenv("PATH"), "T="+s.folder)
	for _, name := range []string{"kubectl-holdfast", "kubectl_complete-holdfast"} {
		s.expect(t, "ln -s '"+must(os.Executable())+"' $T/"+name, 0)
	}
}

func freePorts(n int) (ports []string) {
	for range n {
		listener := must(net.Listen("tcp", "127.0.0.1:0"))
		defer listener.Close()
		ports = append(ports, strconv.Itoa(listener.Addr().(*net.TCPAddr).Port))
	}
	return ports
}

func startProcess(t testing.TB, command *exec.Cmd) {
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		command.Process.Kill()
		command.Wait()
	})
}

func eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !condition(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("it never happened that " + what)
		}
	}
}

// shellCommand returns a command that runs a shell line in the test's environment. $T is a temporary directory on the
// PATH.
func (s *realAPIServer) shellCommand(line string) *exec.Cmd {
	command := exec.Command("sh", "-c", line)
	command.Env = s.environment
	return command
}

func (s *realAPIServer) run(line string) (int, string) {
	command := s.shellCommand(line)
	out, _ := command.CombinedOutput()
	return command.ProcessState.ExitCode(), string(out)
}

func (s *realAPIServer) expect(t testing.TB, line string, wantCode int, parts ...string) string {
	t.Helper()
	code, out := s.run(line)
	assertOutput(t, line, code, out, wantCode, parts...)
	return out
}

// sendDirect sends a request to the API server as an administrator, bypassing the proxy.
func (s *realAPIServer) sendDirect(method, path string, body any) error {
	request := must(http.NewRequest(method, s.address+path, bytes.NewReader(must(json.Marshal(body)))))
	request.Header.Set("Authorization", "Bearer secret")
	if method == "PATCH" {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := s.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if content, _ := io.ReadAll(response.Body); response.StatusCode >= 300 {
		return fmt.Errorf("%s %s: %s", method, path, content)
	}
	return nil
}

const holdfastAPIPath = "/apis/holdfast.dev/v1alpha1"

// create creates an object, including its status subresource.
func (s *realAPIServer) create(t testing.TB, path string, manifest object) {
	t.Helper()
	err := s.sendDirect("POST", path, manifest)
	if err == nil && manifest["status"] != nil {
		err = s.sendDirect("PATCH", path+"/"+manifest["metadata"].(object)["name"].(string)+"/status", object{"status": manifest["status"]})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// createExample creates the objects of a case from testdata/examples.json in a new namespace, with their timestamps
// shifted to the present.
func (s *realAPIServer) createExample(t testing.TB, namespace, name string, edits ...string) {
	lock, pods := loadExample(t, name)
	all, shift := append(pods, lock), time.Since(exampleTime)
	for _, then := range regexp.MustCompile(`20\d\d-[-\d]+T[:\d]+Z`).FindAllString(fmt.Sprint(all), -1) {
		edits = append(edits, then, must(time.Parse(time.RFC3339, then)).Add(shift).Format(time.RFC3339))
	}
	all = withJSONReplacements(all, append(edits, `"shop"`, `"`+namespace+`"`, `"initContainers":[{`, `"containers":[{"name":"app","image":"app"}],"initContainers":[{"restartPolicy":"Always",`,
		`"spec":{"nodeName"`, `"spec":{"containers":[{"name":"app","image":"app"}],"nodeName"`, `{"lastTransitionTime"`, `{"message":"","lastTransitionTime"`)...)
	s.create(t, "/api/v1/namespaces", object{"metadata": object{"name": namespace}})
	for _, pod := range all[:len(pods)] {
		s.create(t, "/api/v1/namespaces/"+namespace+"/pods", pod)
	}
	lock = all[len(pods)]
	lock["apiVersion"], lock["kind"] = "holdfast.dev/v1alpha1", "DistributedLock"
	s.create(t, holdfastAPIPath+"/namespaces/"+namespace+"/distributedlocks", lock)
}
