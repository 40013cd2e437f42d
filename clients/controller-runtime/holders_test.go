package holdfastctrl_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	holdfastctrl "github.com/holdfast-dev/holdfast/clients/controller-runtime"
	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// podInSlot starts a sidecar whose terms have this slot. The in-memory locks have only one holder.
func (r *replica) podInSlot(slot int) *holdfast.Client {
	proxy := httputil.NewSingleHostReverseProxy(must(url.Parse(r.locks.URL())))
	proxy.ModifyResponse = func(response *http.Response) error {
		if strings.HasSuffix(response.Request.URL.Path, "/events") {
			return nil
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		body = bytes.ReplaceAll(body, []byte(`"fencingToken"`), fmt.Appendf(nil, `"slot":%d,"fencingToken"`, slot))
		response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), -1
		response.Header.Del("Content-Length")
		return err
	}
	server := httptest.NewServer(proxy)
	r.Cleanup(server.Close)
	return holdfast.NewAt(server.URL)
}

func TestLockWithSeveralHoldersIsReleasedAndEndsTheManager(t *testing.T) {
	for _, entry := range []string{"NewManager", "Lead"} {
		for slot := range 2 {
			t.Run(fmt.Sprint(entry, " in slot ", slot), func(t *testing.T) {
				r := newReplica(t)
				config, options, works := &rest.Config{Host: r.api.URL}, r.options(), make(chan bool, 10)
				setup := func(mgr ctrl.Manager) error {
					return mgr.Add(manager.RunnableFunc(func(context.Context) error { works <- true; return nil }))
				}
				var mgr ctrl.Manager
				if entry == "Lead" {
					mgr = must(ctrl.NewManager(config, options))
					r.requireNoError(holdfastctrl.LeadInTest(mgr, r.podInSlot(slot), lock, setup, scaledSecond, func(int) {}))
				} else {
					mgr = must(holdfastctrl.NewManagerInTest(config, r.podInSlot(slot), lock, options, scaledSecond, func(int) {}))
					r.requireNoError(setup(mgr))
				}
				r.run(mgr)

				if err := receive(r, r.startResult); !errors.Is(err, holdfast.ErrRefused) || !strings.Contains(err.Error(), "set holders: 1") {
					t.Errorf("the manager has returned %v", err)
				}
				expectNone(r, works, "the pod has worked")
				receive(r, r.startStandby())
			})
		}
	}
}
