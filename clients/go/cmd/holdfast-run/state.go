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

// A supervisorState is what the supervisor saves for the probes and for its next start. It is stored as JSON in
// /dev/shm, which all containers of a pod share, and which survives container restarts. The exported field names are
// part of that file format.
type supervisorState struct {
	Token      int64         // the fencing token of the most recent term
	StartedAt  time.Duration // clock.Now when the program started; 0 while it is not running
	IsStarting bool          // the latest run has yet to outlast startupPeriod and pass any appHealth check
	IsLate     bool          // the program has run for startupPeriod without passing the appHealth check
	HasFailed  bool          // set by a failed start, and cleared by a successful one
	WasKilled  bool          // the last run was ended by SIGKILL
	IsJob      bool          // started with --keep-for, so removeOldJobStates may delete the file

	lockFile *os.File // kept open to hold the flock until the process exits
	file     *os.File
}

const (
	statePathPrefix = "/dev/shm/.holdfast_run-"
	jobStateTTL     = 25 * time.Hour // longer than a day, so that a daily job with a fixed key keeps its file
)

// statePath returns the path of the state file for a lock and key. The name also depends on the host name and the
// sidecar's URL, because /dev/shm is shared between pods with hostIPC, and between the simulated pods of the command
// "./holdfast local".
func statePath(url, lock, key string) string {
	host, _ := os.Hostname()
	return fmt.Sprintf("%s%.12x", statePathPrefix, sha256.Sum256(fmt.Appendf(nil, "%q", []string{host, url, lock, key})))
}

func (o options) statePath() string {
	return statePath(os.Getenv("HOLDFAST_URL"), o.lock, o.key)
}

// worldWritableFileSuffix names a second, world-writable state file. A supervisor writes to it if the primary file
// belongs to another user, because only the owner could replace that file.
const worldWritableFileSuffix = ".shared"

// readState reads the primary or the world-writable state file, whichever was written last.
func readState(o options) (*supervisorState, error) {
	s, savedAt, err := readStateFile(o.statePath())
	if shared, sharedAt, sharedErr := readStateFile(o.statePath() + worldWritableFileSuffix); sharedErr == nil && !sharedAt.Before(savedAt) {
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

var errSupervisorAlreadyRunning = errors.New("another holdfast-run of this pod")

// lockAndLoadState takes an exclusive flock on the state file, and loads the state. The flock allows only one
// supervisor per pod for each lock or key, because a second one would resign while the first one's program is running.
// The flock is always on the primary state file, even if another user owns it, because flock needs only read
// permission.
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
		return nil, fmt.Errorf("%w uses %s; wait until it has ended, or give each program its own lock or key", errSupervisorAlreadyRunning, o.lock)
	} else if err != nil {
		return nil, fmt.Errorf("cannot lock %s: %w", path, err)
	}
	s, _ := readState(o)  // Ignore the error, because a new file is empty.
	if s.StartedAt != 0 { // The previous supervisor was killed while its program was running.
		*s = supervisorState{Token: s.Token, HasFailed: s.IsStarting, WasKilled: true}
	}
	s.IsJob = o.keepFor != nil
	if s.lockFile, s.file = lock, lock; isReadOnly {
		path += worldWritableFileSuffix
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

// removeOldJobStates deletes the state files of earlier runs with --keep-for. A scheduled job uses a new key for each
// run, so its files would eventually fill /dev/shm. A file is kept if its program is still running or a probe reads it.
func removeOldJobStates() {
	paths, _ := filepath.Glob(statePathPrefix + "*")
	for _, path := range paths {
		if info, err := os.Lstat(path); err != nil || time.Since(info.ModTime()) < jobStateTTL {
			continue
		}
		s, _, err := readStateFile(path)
		if _, markerErr := os.Lstat(strings.TrimSuffix(path, worldWritableFileSuffix) + probeMarkerSuffix); err == nil && s.IsJob && s.StartedAt == 0 && markerErr != nil {
			_ = os.Remove(path) // This fails for another user's file, which is then kept.
		}
	}
}

// openExisting opens a file without following a symlink or blocking on a FIFO, because any user can create those in
// /dev/shm.
func openExisting(path string, flag int) (*os.File, error) {
	return os.OpenFile(path, flag|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
}

// openOrCreate creates a file with O_EXCL, or opens it without O_CREAT if it exists. With the sysctl
// fs.protected_regular, a plain O_CREAT would fail on an existing file of another user.
func openOrCreate(path string, mode fs.FileMode) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, mode)
	if errors.Is(err, fs.ErrExist) {
		return openExisting(path, os.O_RDWR)
	}
	if err == nil {
		err = file.Chmod(mode) // Override the umask, so that other users can open the file.
	}
	return file, err
}

// explainStateFileError adds the likely cause and its fix to an error from accessing the state file.
func explainStateFileError(path string, err error) error {
	if info, statErr := os.Lstat(path); statErr == nil && errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; the file belongs to user %d and has the mode %#o, and this is user %d; run each holdfast-run of the pod as one user, or upgrade the one that created the file",
			err, info.Sys().(*syscall.Stat_t).Uid, info.Mode().Perm(), os.Geteuid())
	}
	return fmt.Errorf("%w; the container needs a writable /dev/shm", err)
}

// save overwrites the state file in place with a fixed-size record. That needs no new space, so it works even if the
// program has filled /dev/shm.
func (s *supervisorState) save() error {
	text, _ := json.Marshal(s)
	_, err := s.file.WriteAt(fmt.Appendf(nil, "%-200s", text), 0)
	return err
}
