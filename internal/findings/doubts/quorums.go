package doubts

// The rows for the findings that rest on statuses, or on who the voters are.
const (
	UncheckedIndexes    = "unchecked-indexes"
	DisturbedWitness    = "disturbed-witness"
	UnknownVoters       = "unknown-voters"
	UnknownQuorum       = "unknown-quorum"
	UnprovenObservation = "unproven-observation"
)
