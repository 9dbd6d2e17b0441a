package grounds

// These rows of the table of excuses are for questions that the history file of another tool leaves open.
const (
	MissingBeginning = "missing-beginning"
	InitialZero      = "initial-zero"
	UnstatedLease    = "unstated-lease"
	UncertainMeaning = "uncertain-meaning"
)
