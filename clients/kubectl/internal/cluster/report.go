package cluster

// This file has all that the plugin reads from the message of a sidecar's condition.

import (
	"regexp"
	"strings"
)

// Cause says why a pod does not hold a lock. The codes are those of CandidateReport in the contract.
type Cause string

// The causes that have a rule.
const (
	Stopping    Cause = "stopping"
	Unhealthy   Cause = "unhealthy"
	EarlierLock Cause = "earlier-lock"
	NotPolling  Cause = "not-polling"
)

var causeInMessage = regexp.MustCompile(`(?:^|[,;] )([a-z-]+)(?:: |$)`)

// Sidecars up to 0.0.4 write these words in place of a code.
var releasedWords = map[Cause]string{Unhealthy: "not healthy", EarlierLock: "an earlier lock", NotPolling: "not ask"}

// Cause reads a condition with the reason NotHeld. It also returns the message without its code, for people.
func (c Condition) Cause() (Cause, string) {
	if c.Reason != NotHeld {
		return "", c.Message
	}
	if found := causeInMessage.FindStringSubmatch(c.Message); found != nil {
		return Cause(found[1]), strings.Replace(c.Message, found[1]+": ", "", 1)
	}
	for cause, words := range releasedWords {
		if strings.Contains(c.Message, words) {
			return cause, c.Message
		}
	}
	return "", c.Message
}

// IsSupervised reports whether the pod's program runs under holdfast-run with this lock.
func (p Pod) IsSupervised(lock string) bool {
	return strings.HasPrefix(p.Report(lock).Message, "with holdfast-run, ")
}

// LacksWorker reports whether all workers of the pod have ended or fallen silent. A holder says so only if no other pod takes
// over. The words are those of ConditionMessage.Flag in the contract.
func (p Pod) LacksWorker(lock string) bool {
	return strings.Contains(p.Report(lock).Message, "without a worker, ")
}

// LacksCPU reports whether the sidecar says that it waits too long for a processor. The words are those of
// ConditionMessage.Flag in the contract.
func (p Pod) LacksCPU(lock string) bool {
	return strings.Contains(p.Report(lock).Message, "short of CPU, ")
}

// IsFailing reports whether the sidecar says that the pod's containers do not run.
func (p Pod) IsFailing(lock string) bool { return p.hasFlag(lock, "failing") }

// HasNeverAsked reports whether the sidecar says that the application has never asked for the lock.
func (p Pod) HasNeverAsked(lock string) bool { return p.hasFlag(lock, "never asked") }

// IsAsking reports whether the sidecar says that the pod has a worker for the lock, or keeps asking for it.
func (p Pod) IsAsking(lock string) bool { return p.hasFlag(lock, "asking") }

// hasFlag takes the words of a ConditionMessage.Flag in the contract. Older sidecars lack the newer flags.
func (p Pod) hasFlag(lock, words string) bool {
	return strings.Contains(", "+p.Report(lock).Message, ", "+words+", ")
}

var tokenInMessage = regexp.MustCompile(`fencing token (\d+)`)

// Token returns the fencing token with which the pod holds a Leader lock, or "" if it does not hold it.
func (p Pod) Token(lock string) string {
	report := p.Report(lock)
	if found := tokenInMessage.FindStringSubmatch(report.Message); found != nil && report.Status == True {
		return found[1]
	}
	return ""
}
