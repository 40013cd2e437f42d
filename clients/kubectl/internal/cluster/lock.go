package cluster

import "time"

// Lock has the fields of a DistributedLock that the plugin reads.
type Lock struct {
	Metadata Metadata
	Spec     struct {
		Mode, LeaseDuration string
		Exposure            struct {
			ReadinessGate string
			Service       *struct{}
		}
	}
}

// IsMutex reports whether applications acquire keys of the lock.
func (l Lock) IsMutex() bool {
	return l.Spec.Mode == "Mutex"
}

// Lease is 0 if the lock has no duration that can be read. The API server fills in the default.
func (l Lock) Lease() time.Duration {
	lease, _ := time.ParseDuration(l.Spec.LeaseDuration)
	return lease
}

// IsExposed reports whether clients reach the holder through a Service, and so only while it is Ready.
func (l Lock) IsExposed() bool {
	return l.Spec.Exposure.Service != nil || l.Spec.Exposure.ReadinessGate == "Holder"
}
