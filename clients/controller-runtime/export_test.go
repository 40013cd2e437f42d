package holdfastctrl

var (
	LeadInTest       = lead
	NewManagerInTest = newManager
)
