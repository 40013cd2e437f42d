//go:build linux

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"syscall"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
)

// probeMarkerSuffix is appended to the state file's path to name the directory that createProbeMarker creates.
const probeMarkerSuffix = ".probed"

// readStateWithRetry reads the supervisor's state file. It retries for half a second, because the first probe may run
// before the supervisor has created the file.
func readStateWithRetry(o options) (*supervisorState, error) {
	var s *supervisorState
	var err error
	for range 25 {
		if s, err = readState(o); err == nil {
			return s, nil
		}
		time.Sleep(20 * time.Millisecond)
	}
	if errors.Is(err, fs.ErrPermission) {
		return nil, explainStateFileError(o.statePath(), err)
	}
	return nil, fmt.Errorf("no holdfast-run of this pod uses %s; give the probe the lock and the --key of the program", o.lock)
}

// createProbeMarker records that a probe reads the state file. That suppresses the warning of warnIfNoReadinessProbe,
// and keeps removeOldJobStates from deleting the file.
func createProbeMarker(o options) {
	_ = os.Mkdir(o.statePath()+probeMarkerSuffix, 0o755)
}

// probeReadiness implements --ready. It fails if the program's last start failed, or if the program has not passed the
// lock's health check (spec.appHealth) by the end of the startup period.
func probeReadiness(o options) (int, error) {
	s, err := readStateWithRetry(o)
	if err != nil {
		return 1, err
	}
	createProbeMarker(o)
	if s.IsLate {
		return 1, errors.New("the program has not passed the lock's appHealth yet")
	}
	if s.HasFailed {
		return 1, errors.New("the program failed at its last start; see kubectl logs --previous, or the current log if the container has not restarted, and delete the pod if the cause has passed")
	}
	return 0, nil
}

// probeLiveness implements --live-after. It succeeds while the program is not running, or has run for less than the
// flag's duration. After that, it replaces this process with the check command.
func probeLiveness(o options, check string) (int, error) {
	s, err := readStateWithRetry(o)
	if err != nil {
		return 1, err
	}
	if s.IsJob {
		createProbeMarker(o)
	}
	if s.StartedAt == 0 || clock.Now()-s.StartedAt < *o.liveAfter {
		return 0, nil
	}
	return exitCodeCannotStart, syscall.Exec(check, o.command, os.Environ())
}

// warnIfNoReadinessProbe logs a warning if no --ready probe has run. Holdfast's ValidatingAdmissionPolicy warns about a
// missing probe too, but it sees only the pod spec, and so misses a holdfast-run in the image's ENTRYPOINT.
func warnIfNoReadinessProbe(o options) {
	if _, err := os.Stat(o.statePath() + probeMarkerSuffix); err != nil && os.Getenv("KUBERNETES_SERVICE_HOST") != "" && !o.once && o.key == "" {
		log.Printf("a release that crashes would replace all pods; add the readiness probe [holdfast-run, --ready, %s] and minReadySeconds: 30", o.lock)
	}
}
