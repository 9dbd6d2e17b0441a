package grounds

// These rows of the table of excuses are for applications, of whose requests Capsize does not know the meaning.
const (
	// UnrepeatedChange is for an answer that has changed in only one round of failovers.
	UnrepeatedChange = "unrepeated-change"
	// PossibleExpiry is for a value that is missing after a clock fault.
	PossibleExpiry = "possible-expiry"
	// FullApplication is for an outage of an application that accepts no further value even without faults.
	FullApplication = "full-application"
)
