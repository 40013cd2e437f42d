//go:build linux

package main

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"time"
)

// A state lies in /dev/shm, which all containers of a pod share, and which outlasts their restarts.
type state struct {
	Token      int64         // of the last start
	StartedAt  time.Duration // a reading of clock.Now; 0 in a standby
	IsStarting bool          // the program has not run for the startup period yet
	HasFailed  bool          // from a failed start until a start succeeds
	WasKilled  bool          // the last run has ended with SIGKILL

	file *os.File
}

// statePath includes the host name and the sidecar, because pods with hostIPC and ./holdfast local share /dev/shm.
func statePath(url, lock, key string) string {
	host, _ := os.Hostname()
	return fmt.Sprintf("/dev/shm/.holdfast_run-%.12x", sha256.Sum256(fmt.Appendf(nil, "%q", []string{host, url, lock, key})))
}

func (o options) statePath() string {
	return statePath(os.Getenv("HOLDFAST_URL"), o.lock, o.key)
}

func readState(o options) (*state, error) {
	s := &state{}
	text, err := os.ReadFile(o.statePath())
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal(text, s)
}

var errSecondSupervisor = errors.New("another holdfast-run of this pod")

// claimState admits one supervisor for each lock and pod. A second would resign while the first one's program works.
func claimState(o options) (*state, error) {
	file, err := os.OpenFile(o.statePath(), os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o644)
	if err == nil {
		err = syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	}
	s, readErr := readState(o)
	if errors.Is(err, syscall.EWOULDBLOCK) || (errors.Is(err, fs.ErrPermission) && readErr == nil) {
		return nil, fmt.Errorf("%w uses %s; give each program its own lock or key", errSecondSupervisor, o.lock)
	}
	if s.StartedAt != 0 { // The last supervisor was killed with its program.
		*s = state{Token: s.Token, HasFailed: s.IsStarting, WasKilled: true}
	}
	if s.file = file; err == nil {
		err = s.save()
	}
	if err != nil {
		return nil, fmt.Errorf("%w; the container needs a writable /dev/shm", err)
	}
	return s, nil
}

// save writes in place, so that it works after the program has filled /dev/shm.
func (s *state) save() error {
	text, _ := json.Marshal(s)
	_, err := s.file.WriteAt(fmt.Appendf(nil, "%-200s", text), 0)
	return err
}
