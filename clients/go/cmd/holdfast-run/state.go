//go:build linux

package main

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// A supervisorState lies in /dev/shm, which all containers of a pod share, and which outlasts their restarts.
type supervisorState struct {
	Token      int64         // of the last start
	StartedAt  time.Duration // a reading of clock.Now; 0 in a standby
	IsStarting bool          // the program has not run for the startup period yet, or is late
	IsLate     bool          // it has run for that period, and has not passed appHealth yet
	HasFailed  bool          // from a failed start until a start succeeds
	WasKilled  bool          // the last run has ended with SIGKILL
	IsJob      bool          // the supervisor has --keep-for, so removeOldJobStates may delete the file

	lockFile *os.File // stays open until the process ends
	file     *os.File
}

const (
	statePathPrefix = "/dev/shm/.holdfast_run-"
	jobStateTTL     = 25 * time.Hour // A daily job with a fixed key keeps its file.
)

// statePath includes the host name and the sidecar, because pods with hostIPC and ./holdfast local share /dev/shm.
func statePath(url, lock, key string) string {
	host, _ := os.Hostname()
	return fmt.Sprintf("%s%.12x", statePathPrefix, sha256.Sum256(fmt.Appendf(nil, "%q", []string{host, url, lock, key})))
}

func (o options) statePath() string {
	return statePath(os.Getenv("HOLDFAST_URL"), o.lock, o.key)
}

// sharedSuffix names a second file, for the users that may not write the first. Only its owner could replace the first.
const sharedFileSuffix = ".shared"

// readState returns what the last supervisor of any user has saved.
func readState(o options) (*supervisorState, error) {
	s, savedAt, err := readStateFile(o.statePath())
	if shared, sharedAt, sharedErr := readStateFile(o.statePath() + sharedFileSuffix); sharedErr == nil && !sharedAt.Before(savedAt) {
		return shared, nil
	}
	return s, err
}

func readStateFile(path string) (s *supervisorState, savedAt time.Time, err error) {
	s = &supervisorState{}
	file, err := openExisting(path, os.O_RDONLY)
	if err != nil {
		return s, savedAt, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return s, savedAt, err
	}
	return s, info.ModTime(), json.NewDecoder(file).Decode(s)
}

var errSecondSupervisor = errors.New("another holdfast-run of this pod")

// lockAndLoadState admits one supervisor for each lock and pod. A second would resign while the first one's program works.
// All users and all versions lock the same file, which needs only the right to read it.
func lockAndLoadState(o options) (*supervisorState, error) {
	path := o.statePath()
	lock, err := openOrCreate(path, 0o644)
	isReadOnly := errors.Is(err, fs.ErrPermission)
	if _, statErr := os.Lstat(path); isReadOnly && statErr == nil {
		lock, err = openExisting(path, os.O_RDONLY)
	}
	if err != nil {
		return nil, explainStateFileError(path, err)
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, fmt.Errorf("%w uses %s; wait until it has ended, or give each program its own lock or key", errSecondSupervisor, o.lock)
	} else if err != nil {
		return nil, fmt.Errorf("cannot lock %s: %w", path, err)
	}
	s, _ := readState(o)  // A new file is empty.
	if s.StartedAt != 0 { // The last supervisor was killed with its program.
		*s = supervisorState{Token: s.Token, HasFailed: s.IsStarting, WasKilled: true}
	}
	s.IsJob = o.keepFor != nil
	if s.lockFile, s.file = lock, lock; isReadOnly {
		path += sharedFileSuffix
		s.file, err = openOrCreate(path, 0o666)
	}
	if err == nil {
		err = s.save()
	}
	if err != nil {
		return nil, explainStateFileError(path, err)
	}
	return s, nil
}

// removeOldJobStates deletes the state files of earlier runs with --keep-for. A scheduled job has a new key for each
// run, so its files would fill /dev/shm. A file stays if its program still runs, or if a probe reads it.
func removeOldJobStates() {
	paths, _ := filepath.Glob(statePathPrefix + "*")
	for _, path := range paths {
		if info, err := os.Lstat(path); err != nil || time.Since(info.ModTime()) < jobStateTTL {
			continue
		}
		s, _, err := readStateFile(path)
		if _, markerErr := os.Lstat(strings.TrimSuffix(path, sharedFileSuffix) + probeMarkerSuffix); err == nil && s.IsJob && s.StartedAt == 0 && markerErr != nil {
			_ = os.Remove(path) // The file of another user stays.
		}
	}
}

// openExisting follows no link and waits for no pipe, because each user can create files in /dev/shm.
func openExisting(path string, flag int) (*os.File, error) {
	return os.OpenFile(path, flag|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
}

// openOrCreate opens a file for writing. With fs.protected_regular, a plain O_CREAT fails for the file of another user.
func openOrCreate(path string, mode fs.FileMode) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, mode)
	if errors.Is(err, fs.ErrExist) {
		return openExisting(path, os.O_RDWR)
	}
	if err == nil {
		err = file.Chmod(mode) // The umask must not keep other users out.
	}
	return file, err
}

// explainStateFileError adds the cause and the remedy to the error of a state's file.
func explainStateFileError(path string, err error) error {
	if info, statErr := os.Lstat(path); statErr == nil && errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; the file belongs to user %d and has the mode %#o, and this is user %d; run each holdfast-run of the pod as one user, or upgrade the one that created the file",
			err, info.Sys().(*syscall.Stat_t).Uid, info.Mode().Perm(), os.Geteuid())
	}
	return fmt.Errorf("%w; the container needs a writable /dev/shm", err)
}

// save writes in place, so that it works after the program has filled /dev/shm.
func (s *supervisorState) save() error {
	text, _ := json.Marshal(s)
	_, err := s.file.WriteAt(fmt.Appendf(nil, "%-200s", text), 0)
	return err
}
