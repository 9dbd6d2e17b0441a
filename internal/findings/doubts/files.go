package doubts

// The rules for what the history file of another tool leaves open.
const (
	MissingBeginning = "missing-beginning"
	InitialZero      = "initial-zero"
	UnstatedLease    = "unstated-lease"
	UncertainMeaning = "uncertain-meaning"
)
