package holdfastctrl

import "time"

var (
	LeadInTest       = lead
	NewManagerInTest = newManager
)

func MaxTimeWithoutRenewalInTest(duration, renewDeadline, retryPeriod time.Duration) time.Duration {
	return leaseTimings{duration, renewDeadline, retryPeriod}.maxTimeWithoutRenewal()
}
