package holdfastctrl

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	coordination "k8s.io/api/coordination/v1"
	"k8s.io/utils/ptr"
)

var (
	errNotFound  = errors.New("the Lease does not exist")
	errConflict  = errors.New("the Lease was changed or deleted after it was read")
	errForbidden = errors.New("that is forbidden; give the pod's ServiceAccount that right")

	errReadOnlyLease = errors.New("this pod may not update the Lease, so a version without Holdfast could lead beside it; let its ServiceAccount update Leases, or delete the Lease if no such version will run again")
)

// A leaseClient reads and updates one Kubernetes Lease. It does not use client-go's typed client, because that hides
// the Date response header, which provides the API server's time.
type leaseClient struct {
	http    *http.Client
	url     string
	timeout time.Duration // of each request
}

// A leaseSnapshot is a Lease as the API server returned it, with the local and the server time of that request.
type leaseSnapshot struct {
	coordination.Lease
	requestedAt time.Time // by this process's monotonic clock
	serverTime  time.Time
}

func (s *leaseSnapshot) holder() string { return ptr.Deref(s.Spec.HolderIdentity, "") }

// age returns the time since the Lease was last written. renewTime comes from the holder's clock, which may be behind,
// so age also considers the timestamps that the API server sets.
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

// get fetches the Lease. It returns (nil, nil) if the Lease does not exist.
func (l leaseClient) get(ctx context.Context) (*leaseSnapshot, error) {
	snapshot, err := l.send(ctx, http.MethodGet, nil)
	if errors.Is(err, errNotFound) {
		return nil, nil
	}
	return snapshot, err
}

// update writes the Lease. It returns errConflict if the resource version or the UID has changed since the Lease was
// read. The UID check ensures that it never recreates a deleted Lease.
func (l leaseClient) update(ctx context.Context, lease *coordination.Lease) (*leaseSnapshot, error) {
	body, err := json.Marshal(lease)
	if err != nil {
		return nil, err
	}
	return l.send(ctx, http.MethodPut, body)
}

// requireWritable returns errReadOnlyLease if the Lease exists and a dry run of its update is forbidden. Other failures
// prove nothing, and are ignored.
func (l leaseClient) requireWritable(ctx context.Context) error {
	current, _ := l.get(ctx)
	if current == nil {
		return nil
	}
	l.url += "?dryRun=All"
	if _, err := l.update(ctx, &current.Lease); errors.Is(err, errReadOnlyLease) {
		return err
	}
	return nil
}

func (l leaseClient) send(ctx context.Context, method string, body []byte) (*leaseSnapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, l.timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, l.url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	snapshot := &leaseSnapshot{requestedAt: time.Now()}
	response, err := l.http.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err != nil {
		return nil, err
	}
	switch response.StatusCode {
	case http.StatusOK:
		err = json.Unmarshal(body, &snapshot.Lease)
	case http.StatusNotFound:
		err = errNotFound
	case http.StatusConflict:
		err = errConflict
	case http.StatusForbidden:
		if err = errForbidden; method == http.MethodPut {
			err = errReadOnlyLease
		}
	default:
		err = errors.New(response.Status)
	}
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", method, request.URL.Path, err)
	}
	if snapshot.serverTime, err = http.ParseTime(response.Header.Get("Date")); err != nil {
		snapshot.serverTime = time.Now()
	}
	return snapshot, nil
}
