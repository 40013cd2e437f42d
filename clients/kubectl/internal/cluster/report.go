package cluster

// This file parses the message of the pod condition that a sidecar writes for each lock.

import (
	"regexp"
	"strings"
)

// NotHeldCause is a code that says why a pod does not hold a lock. The Java class CandidateReport defines the codes.
type NotHeldCause string

// The causes that the plugin handles specially.
const (
	NotHeldStopping            NotHeldCause = "stopping"
	NotHeldUnhealthy           NotHeldCause = "unhealthy"
	NotHeldAwaitingEarlierLock NotHeldCause = "earlier-lock"
	NotHeldNotPolling          NotHeldCause = "not-polling"
)

var causeCodePattern = regexp.MustCompile(`(?:^|[,;] )([a-z-]+)(?:: |$)`)

var versionsPattern = regexp.MustCompile(`(^|[,;] )(?:(?:settings [0-9a-f]{8}|format \d+), )+`)

// DisplayMessage returns the message of a sidecar's condition without the revision of the settings and the format
// number, which are meant for programs. They follow the flags, and not every message has them.
func (c Condition) DisplayMessage() string {
	return versionsPattern.ReplaceAllString(c.Message, "$1")
}

// NotHeldCause extracts the cause from a condition with the reason NotHeld, or returns "" as the cause. It also returns
// the message without the code, for display.
func (c Condition) NotHeldCause() (NotHeldCause, string) {
	message := c.DisplayMessage()
	if found := causeCodePattern.FindStringSubmatch(message); found != nil && c.Reason == NotHeld {
		return NotHeldCause(found[1]), strings.Replace(message, found[1]+": ", "", 1)
	}
	return "", message
}

// UsesHoldfastRun reports whether the pod's program runs under holdfast-run with this lock.
func (p Pod) UsesHoldfastRun(lock string) bool {
	return strings.HasPrefix(p.LockCondition(lock).Message, "with holdfast-run, ")
}

// LacksWorker reports whether the sidecar says that all of the application's workers for this lock have exited or
// stopped polling. A worker is a client library call that polls the sidecar for the lock. A holder without workers
// normally loses the lock to another pod, so a holder reports this only if no other pod takes over.
//
// The search text must match ConditionMessage.Flag.WITHOUT_WORKER in the Java module "contract".
func (p Pod) LacksWorker(lock string) bool {
	return strings.Contains(p.LockCondition(lock).Message, "without a worker, ")
}

// SidecarLacksCPU reports whether the sidecar says that it is starved of CPU. The text that it searches for in the
// pod's condition must match ConditionMessage.Flag.SHORT_OF_CPU in the Java module "contract".
func (p Pod) SidecarLacksCPU(lock string) bool {
	return strings.Contains(p.LockCondition(lock).Message, "short of CPU, ")
}

// ReportsContainersNotRunning reports whether the sidecar says that the pod's containers do not run.
func (p Pod) ReportsContainersNotRunning(lock string) bool {
	return p.hasFlagInLockCondition(lock, "failing")
}

// HasNeverPolled reports whether the sidecar says that the application has never polled it for the lock.
func (p Pod) HasNeverPolled(lock string) bool {
	return p.hasFlagInLockCondition(lock, "never asked")
}

// IsPolling reports whether the sidecar says that the application is currently polling for the lock, through a client
// library's worker or with plain requests.
func (p Pod) IsPolling(lock string) bool { return p.hasFlagInLockCondition(lock, "asking") }

// hasFlagInLockCondition reports whether the message of the pod's lock condition contains a status flag, which is a
// fixed phrase such as "asking". words must be the phrase of a ConditionMessage.Flag in the Java module "contract".
func (p Pod) hasFlagInLockCondition(lock, words string) bool {
	return strings.Contains(", "+p.LockCondition(lock).Message, ", "+words+", ")
}

var fencingTokenPattern = regexp.MustCompile(`fencing token (\d+)`)

// FencingToken returns the fencing token with which the pod holds a Leader lock, or "" if it does not hold it.
func (p Pod) FencingToken(lock string) string {
	report := p.LockCondition(lock)
	if found := fencingTokenPattern.FindStringSubmatch(report.Message); found != nil && report.Status == True {
		return found[1]
	}
	return ""
}
