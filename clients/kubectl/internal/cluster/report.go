package cluster

// This file has all that the plugin reads from the message of a sidecar's condition.

import (
	"regexp"
	"strings"
)

// NotHeldCause says why a pod does not hold a lock. The codes are those of CandidateReport in the contract.
type NotHeldCause string

// The causes that have a rule.
const (
	Stopping            NotHeldCause = "stopping"
	Unhealthy           NotHeldCause = "unhealthy"
	AwaitingEarlierLock NotHeldCause = "earlier-lock"
	NotPolling          NotHeldCause = "not-polling"
)

var causeCodePattern = regexp.MustCompile(`(?:^|[,;] )([a-z-]+)(?:: |$)`)

// Sidecars up to 0.0.4 write these words in place of a code.
var legacyCausePhrases = map[NotHeldCause]string{Unhealthy: "not healthy", AwaitingEarlierLock: "an earlier lock", NotPolling: "not ask"}

// NotHeldCause reads a condition with the reason NotHeld. It also returns the message without its code, for people.
func (c Condition) NotHeldCause() (NotHeldCause, string) {
	if c.Reason != NotHeld {
		return "", c.Message
	}
	if found := causeCodePattern.FindStringSubmatch(c.Message); found != nil {
		return NotHeldCause(found[1]), strings.Replace(c.Message, found[1]+": ", "", 1)
	}
	for cause, words := range legacyCausePhrases {
		if strings.Contains(c.Message, words) {
			return cause, c.Message
		}
	}
	return "", c.Message
}

// UsesHoldfastRun reports whether the pod's program runs under holdfast-run with this lock.
func (p Pod) UsesHoldfastRun(lock string) bool {
	return strings.HasPrefix(p.LockCondition(lock).Message, "with holdfast-run, ")
}

// LacksWorker reports whether all workers of the pod have ended or fallen silent. A holder says so only if no other pod takes
// over. The words are those of ConditionMessage.Flag in the contract.
func (p Pod) LacksWorker(lock string) bool {
	return strings.Contains(p.LockCondition(lock).Message, "without a worker, ")
}

// LacksCPU reports whether the sidecar says that it waits too long for a processor. The words are those of
// ConditionMessage.Flag in the contract.
func (p Pod) LacksCPU(lock string) bool {
	return strings.Contains(p.LockCondition(lock).Message, "short of CPU, ")
}

// IsFailing reports whether the sidecar says that the pod's containers do not run.
func (p Pod) IsFailing(lock string) bool { return p.hasConditionFlag(lock, "failing") }

// HasNeverPolled reports whether the sidecar says that the application has never asked for the lock.
func (p Pod) HasNeverPolled(lock string) bool { return p.hasConditionFlag(lock, "never asked") }

// IsPolling reports whether the sidecar says that the pod has a worker for the lock, or keeps asking for it.
func (p Pod) IsPolling(lock string) bool { return p.hasConditionFlag(lock, "asking") }

// hasConditionFlag takes the words of a ConditionMessage.Flag in the contract. Older sidecars lack the newer flags.
func (p Pod) hasConditionFlag(lock, words string) bool {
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
