package holdfastctrl

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	coordination "k8s.io/api/coordination/v1"
	"k8s.io/utils/ptr"
)

var errConflict = errors.New("the Lease was changed or deleted after it was read")

// A leaseClient reads and updates one Kubernetes Lease. It does not use client-go's typed client, because that hides
// the Date header, which has the API server's time.
type leaseClient struct {
	http *http.Client
	url  *url.URL
}

// A leaseSnapshot is the result of one read.
type leaseSnapshot struct {
	coordination.Lease
	requestedAt time.Time // by this process's monotonic clock
	serverTime  time.Time
}

func (s *leaseSnapshot) holder() string { return ptr.Deref(s.Spec.HolderIdentity, "") }

// age returns the time since the last write. The holder's clock sets renewTime and may be behind, so the times that the
// API server has set count too.
func (s *leaseSnapshot) age() time.Duration {
	age := s.serverTime.Sub(s.CreationTimestamp.Time)
	if s.Spec.RenewTime != nil {
		age = min(age, s.serverTime.Sub(s.Spec.RenewTime.Time))
	}
	for _, entry := range s.ManagedFields {
		if entry.Time != nil {
			age = min(age, s.serverTime.Sub(entry.Time.Time))
		}
	}
	return age
}

// get returns nil if the Lease does not exist.
func (l leaseClient) get(ctx context.Context) (*leaseSnapshot, error) {
	snapshot := &leaseSnapshot{requestedAt: time.Now()}
	response, body, err := l.send(ctx, http.MethodGet, nil)
	switch {
	case err != nil:
		return nil, err
	case response.StatusCode == http.StatusNotFound:
		return nil, nil
	case response.StatusCode != http.StatusOK:
		return nil, statusError(http.MethodGet, l.url.Path, response)
	}
	if err := json.Unmarshal(body, &snapshot.Lease); err != nil {
		return nil, fmt.Errorf("GET %s: %w", l.url.Path, err)
	}
	if snapshot.serverTime, err = http.ParseTime(response.Header.Get("Date")); err != nil {
		snapshot.serverTime = time.Now()
	}
	return snapshot, nil
}

// update returns errConflict unless the Lease still has the resource version and the UID that were read. Because of the
// UID, it never creates a deleted Lease again.
func (l leaseClient) update(ctx context.Context, lease *coordination.Lease) error {
	body, err := json.Marshal(lease)
	if err != nil {
		return err
	}
	response, _, err := l.send(ctx, http.MethodPut, body)
	switch {
	case err != nil:
		return err
	case response.StatusCode == http.StatusConflict:
		return errConflict
	case response.StatusCode != http.StatusOK:
		return statusError(http.MethodPut, l.url.Path, response)
	}
	return nil
}

func (l leaseClient) send(ctx context.Context, method string, body []byte) (*http.Response, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, l.url.String(), bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := l.http.Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	return response, body, err
}
