package checkers

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// Measurements is what the checkers of a run have counted, apart from their findings. A field is empty if no checker
// has measured it.
type Measurements struct {
	Statistics
	Faults FaultsEvidence
	// Availability is nil unless the clients ran long enough to measure it.
	Availability *AvailabilityEvidence
	// Leaders has the leader of each term.
	Leaders []Leadership
	// Beyond names the faults that a correct system may not survive.
	Beyond []string
	// CorrectTraces says what was checked in the traces of the nodes. It is nil unless they violate no invariant.
	CorrectTraces *invariants.Report
	// Satisfied and Violated are the consistency models that the history of a register has and lacks.
	Satisfied, Violated []string
	// HasCheckedAnswers is true if a checker has compared the answers to the clients with each other.
	HasCheckedAnswers bool
}

// MeasurementsOf returns the measurements in the results of one run. If two results have the same, the first counts.
func MeasurementsOf(results ...Result) (m Measurements) {
	for _, r := range slices.Backward(results) {
		switch e := r.Evidence.(type) {
		case *Statistics:
			m.Statistics = *e
		case *FaultsEvidence:
			m.Faults = *e
		case *AvailabilityEvidence:
			if r.Verdict == Valid {
				m.Availability = e
			}
		case *LeadersEvidence:
			m.Leaders = e.Terms
		case *CoverageEvidence:
			m.Beyond = e.Beyond
		case *InvariantsEvidence:
			if r.Verdict == Valid && len(e.Nodes) > 0 {
				m.CorrectTraces = &e.Report
			}
		case *LinearizabilityEvidence:
			m.Satisfied, m.Violated = e.Satisfied, e.Violated
			m.HasCheckedAnswers = true
		case *FindingsEvidence:
			m.HasCheckedAnswers = true
		}
	}
	return m
}
