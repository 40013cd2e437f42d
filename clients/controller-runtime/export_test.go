package holdfastctrl

var LeadInTest = lead
