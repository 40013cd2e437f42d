package cluster

import "time"

// ObjectEvent is a Kubernetes Event about a lock, a node set or a workload.
type ObjectEvent struct {
	InvolvedObject struct{ APIVersion, Kind, Namespace, Name, UID string }
	Reason         EventReason
	Message        string
	LastTimestamp  time.Time
}

// IsAbout reports whether the Event is about this lock, and not about a deleted lock of the same name.
func (e ObjectEvent) IsAbout(lock Lock) bool {
	about := e.InvolvedObject
	return about.Namespace == lock.Metadata.Namespace && about.Name == lock.Metadata.Name && about.UID == lock.Metadata.UID
}
