package checkers

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

// Symptom is what a [Finding] tells the title, the likely cause and the story of a run, so that none of them needs to
// know its checker or the type of its evidence. A checker in another package can leave it empty.
type Symptom struct {
	Checker string
	// Name and Place are the two parts of the title of a run, such as "Stale read" and " on n1". They never quote the
	// system, because a title is truncated before its secrets could be masked.
	Name, Place string
	// RunKind is the kind of a run that fails with this finding. A search groups its failures by it.
	RunKind string
	// Suspects has the nodes of which one has gone wrong. It is empty if the finding does not narrow them down.
	Suspects []string
	// Seen is when the violation became visible, or 0 if that is unknown.
	Seen time.Duration
	// Certainty says how well the finding is established, for a report that shows it as the likely cause.
	Certainty string
	// LastStep is the sentence with which a story ends at the time To. If it is empty, the story ends with the title.
	LastStep string
	// IsTraced is true if the checker has read the traces of the nodes, which show more than polls do.
	IsTraced bool

	// At most one of these facts is set. The likely cause compares it with the timeline of the run.
	Conflict   *Violation
	Invariant  *invariants.Violation
	Leaders    *LeaderConflict
	Difference *Difference
	Stall      *Stall
	Exit       *ProcessEnd
	Line       *LogLine
}

// Stall is a period in which some nodes did not serve.
type Stall struct {
	Nodes    []string
	From, To time.Duration
	// The roles of the nodes explain the stall best between these two times, at which no recovery had begun.
	SteadyFrom, SteadyTo time.Duration
	IsDuringFaults       bool
}

// on returns the symptom with a node as its only suspect, unless that node is unknown.
func (s Symptom) on(node string) Symptom {
	if node != "" {
		s.Suspects = []string{node}
		s.Place = " on " + node
	}
	return s
}

// Reported returns the complete findings that make some results invalid. The first finding of each result is the one
// that names it. The results may be from a saved run of any release. run may be nil if the times do not matter.
func Reported(run *Run, results ...Result) (all []Finding) {
	run = cmp.Or(run, new(Run))
	for _, r := range results {
		if r.Verdict != Invalid {
			continue
		}
		findings := r.findingsInEvidence(run)
		if len(findings) == 0 {
			findings = MostSevere(FindingsOf(run, r))
		}
		if saved := MostSevere(r.Findings()); findings[0].Line != nil && len(saved) == len(findings) {
			for i := range saved { // The evidence does not say when a line appeared in a log.
				findings[i].To = saved[i].To
			}
		}
		if findings[0].Invariant != nil { // Traces are not checked in the order of time.
			slices.SortStableFunc(findings, func(a, b Finding) int {
				return cmp.Compare(cmp.Or(a.Seen, histories.Forever), cmp.Or(b.Seen, histories.Forever))
			})
		}
		all = append(all, lists.Map(findings, r.complete)...)
	}
	return all
}

// WithCompleteFindings completes the findings of a result. If a checker has listed findings of its own beside evidence
// of a built-in type, they are named after that evidence.
func WithCompleteFindings(r Result, run *Run) Result {
	inEvidence := sync.OnceValue(func() []Finding { return r.findingsInEvidence(run) })
	return r.WithFindings(lists.Map(r.Findings(), func(f Finding) Finding {
		if f.Name == "" && f.Kind == "" && len(inEvidence()) > 0 {
			f.Symptom = inEvidence()[0].Symptom
		}
		return r.complete(f)
	})...)
}

// complete fills in what a finding of the result leaves empty.
func (r Result) complete(f Finding) Finding {
	f.Checker = r.Checker
	f.Group = cmp.Or(f.Group, r.Group)
	if r.Title != "" || f.Name == "" {
		f.Name = cmp.Or(r.Title, f.Title, "The check "+r.Checker+" failed")
		f.RunKind = words.Slug(r.Checker)
		f.Place = ""
		f.Suspects = nil
	}
	if f.IsLoss() { // Only the likely cause can say where a write was lost.
		f.Title = cmp.Or(f.Title, f.Name)
	}
	f.Title = cmp.Or(f.Title, words.SafeLine(f.Name+f.Place, words.MaxTitle))
	if f.isStaleUpdate() {
		f.Kind = known.StaleUpdate
	}
	f.Kind = cmp.Or(f.Kind, known.KindOf(f.RunKind))
	if part, has := partsByChecker[r.Checker]; has {
		f.LookAt, f.Layers = part.lookAt, part.layers
		f.Certainty = "proven by the nodes' own records"
	}
	f.Certainty = cmp.Or(f.Certainty, "proven by the check "+r.Checker)
	return f
}
