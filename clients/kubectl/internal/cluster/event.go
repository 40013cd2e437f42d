package cluster

import (
	"strings"
	"time"
)

// ObjectEvent is a Kubernetes Event about a lock, a node set or a workload.
type ObjectEvent struct {
	InvolvedObject struct{ APIVersion, Kind, Namespace, Name, UID string }
	Related        struct{ Name string }
	Reason         EventReason
	Message        string
	LastTimestamp  time.Time
}

// RolloutBlockingPodName returns the name of the holder that a RolloutBlocked Event is about. Operators up to 0.0.6 do
// not set the related object, so it falls back on the first word of the message.
func (e ObjectEvent) RolloutBlockingPodName() string {
	if e.Related.Name != "" {
		return e.Related.Name
	}
	pod, _, _ := strings.Cut(e.Message, " ")
	return pod
}

// IsAbout reports whether the Event is about this lock, and not about a deleted lock of the same name.
func (e ObjectEvent) IsAbout(lock Lock) bool {
	about := e.InvolvedObject
	return about.Namespace == lock.Metadata.Namespace && about.Name == lock.Metadata.Name && about.UID == lock.Metadata.UID
}
