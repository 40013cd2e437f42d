package cluster

import (
	"strings"
	"time"
)

// ObjectEvent is an Event of a lock or a workload.
type ObjectEvent struct {
	InvolvedObject struct{ APIVersion, Kind, Namespace, Name, UID string }
	Related        struct{ Name string }
	Reason         EventReason
	Message        string
	LastTimestamp  time.Time
}

// BlockingPod returns the holder that an Event with the reason RolloutBlocked is about. Operators up to 0.0.6 name it
// only at the start of the message.
func (e ObjectEvent) BlockingPod() string {
	if e.Related.Name != "" {
		return e.Related.Name
	}
	pod, _, _ := strings.Cut(e.Message, " ")
	return pod
}

// IsAbout is false for the Events of a deleted lock that had the same name.
func (e ObjectEvent) IsAbout(lock Lock) bool {
	about := e.InvolvedObject
	return about.Namespace == lock.Metadata.Namespace && about.Name == lock.Metadata.Name && about.UID == lock.Metadata.UID
}
