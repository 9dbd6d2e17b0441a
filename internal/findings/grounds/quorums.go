package grounds

// These rows of the table of excuses are for findings that depend on the statuses of nodes, on who the voters are, or
// on what a script has observed.
const (
	UncheckedIndexes    = "unchecked-indexes"
	DisturbedWitness    = "disturbed-witness"
	UnknownVoters       = "unknown-voters"
	UnknownQuorum       = "unknown-quorum"
	UnprovenObservation = "unproven-observation"
)
