package cluster

import "time"

// ObjectEvent is an Event of a lock or a workload.
type ObjectEvent struct {
	InvolvedObject  struct{ APIVersion, Kind, Namespace, Name, UID string }
	Reason, Message string
	LastTimestamp   time.Time
}

// IsAbout is false for the Events of a deleted lock that had the same name.
func (e ObjectEvent) IsAbout(lock Lock) bool {
	about := e.InvolvedObject
	return about.Namespace == lock.Metadata.Namespace && about.Name == lock.Metadata.Name && about.UID == lock.Metadata.UID
}
