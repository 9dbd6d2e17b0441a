package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/checkers/traces"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/checks/machines"
)

// mistake is what a run has shown to be wrong with its setup. The zero value is none.
type mistake struct {
	title, text string
	part        string // See [grounds.PartOf].
	allLead     bool   // See [rundir.Judgement].
}

// mistake returns the mistake of a run that has these results.
func (t *trial) mistake(results []checkers.Result) mistake {
	for i := range t.events {
		if e := &t.events[i]; e.Process == histories.Observer && e.F == histories.Mistaken {
			return mistake{
				title: "The system file or its client program has a mistake", text: "the system file has a mistake: " + e.Error,
				part: e.Key,
			}
		}
	}
	for _, r := range results {
		if text := cmp.Or(r.Mistake, t.Facts.ModelMistake); r.Checker == declared.Model && text != "" {
			return mistakeOfModel(r, text)
		}
	}
	if !t.options.HasSystemFile || len(t.Facts.Nodes) < 2 || t.Facts.Groups > 1 || t.Facts.FormsCluster {
		return mistake{}
	}
	term, shared := t.termOfFirstStatuses()
	if !shared {
		term, shared = t.termOfFirstLeaders(results)
	}
	// Without terms, a system in which every node accepts writes may call all of them leaders.
	if !shared || term == 0 && judging.Overall(results) != checkers.Invalid {
		return mistake{}
	}
	when := "at once"
	if term > 0 {
		when = fmt.Sprint("term ", term)
	}
	return mistake{
		title: "The nodes are probably no cluster, or `status` is wrong",
		text: fmt.Sprintf("all %d nodes lead %s without any fault, so they are probably no cluster, or their roles are "+
			"read wrongly: check the peers in `start`, `status.leader` and `leader-line`", len(t.Facts.Nodes), when),
		allLead: term > 0,
	}
}

// mistakeOfModel returns the mistake that the checker of a model, or its control, has found.
func mistakeOfModel(r checkers.Result, text string) mistake {
	if r.Verdict == checkers.Invalid {
		return mistake{title: "The model and the system disagree without any fault", text: text, part: declared.Model}
	}
	// The clients may have stopped at the error, which can mislead other checkers too.
	return mistake{title: "The model has an error", text: text}
}

// termOfFirstStatuses returns the term that every node leads according to its first status, before any fault.
func (t *trial) termOfFirstStatuses() (term uint64, shared bool) {
	first := make(map[string]*histories.Status)
	for i := 0; i < len(t.events) && t.events[i].Fault == nil; i++ {
		if e := &t.events[i]; e.Status != nil && e.Status.Up && first[e.Node] == nil {
			first[e.Node] = e.Status
			term = e.Status.Term
		}
	}
	differs := func(s *histories.Status) bool { return s.Role != "leader" || s.Term != term || s.Groups != nil }
	return term, len(first) == len(t.Facts.Nodes) && !slices.ContainsFunc(slices.Collect(maps.Values(first)), differs)
}

// termOfFirstLeaders returns the first term with a leader if every node has led it. Lines of logs have no times, but
// that term began before any fault, because the faults wait until the cluster serves.
func (t *trial) termOfFirstLeaders(results []checkers.Result) (term uint64, shared bool) {
	leaders := checkers.MeasurementsOf(results...).Leaders
	for _, f := range checkers.Reported(nil, results...) {
		if c := f.Leaders; c != nil && len(leaders) > 0 {
			isFirst := c.Generation == 0 && c.Term == leaders[0].Term
			return c.Term, isFirst && c.Group == "" && len(c.Claims) == len(t.Facts.Nodes)
		}
	}
	return 0, false
}

// addMistake lets the results of a run begin with a mistake, and tells the table of excuses what that can explain.
func (t *trial) addMistake(j *rundir.Judgement, m mistake, run *checkers.Run) {
	if m.text == "" {
		return
	}
	j.Mistake = m.text
	j.AllLead = m.allLead
	if m.part == "" {
		run.Doubts = append(run.Doubts, t.doubtsAboutStarts()...)
	}
	all := []checkers.Result{{Checker: rundir.NeedSystemFile, Verdict: checkers.Unknown, Summary: m.text}}
	for _, r := range j.Results {
		if t.canMislead(m, r.Checker) {
			doubt := grounds.Doubt{Rule: grounds.Mistake, Checkers: []string{r.Checker}, Reason: mistakeReason}
			run.Doubts = append(run.Doubts, doubt)
		}
		if r.Checker != rundir.NeedSystemFile { // Whatever else the file lacks may follow from the mistake.
			all = append(all, excuses.ApplyExcuses(run, r))
		}
	}
	j.Results = all
	if judging.Overall(all) != checkers.Invalid && !slices.Contains(j.Missing, rundir.NeedSystemFile) {
		j.Missing = append(j.Missing, rundir.NeedSystemFile)
	}
}

const mistakeReason = "this may follow from the mistake in the system file"

// recordCheckers judge what the nodes record or report about themselves. A condition that fails is false, so it cannot
// even invent a second leader.
var recordCheckers = []checkers.Checker{
	&consensus.Leaders{}, &consensus.Votes{}, &consensus.AppliedEntries{}, &traces.Invariants{}, &consensus.Agreement{},
	&processes.Assertions{}, machines.Checker{},
}

// canMislead reports whether a mistake can make a checker find a wrong answer or a timeout in a correct system.
func (t *trial) canMislead(m mistake, checker string) bool {
	isNamed := func(c checkers.Checker) bool { return c.Name() == checker }
	switch {
	case isNamed(&processes.Logs{}): // No setup causes a data race.
		return false
	case m.part == grounds.PartIndexes: // The checkers know that a status may lack its indexes.
		return false
	case m.part == grounds.PartRoles && slices.ContainsFunc(t.options.Workload, isNamed):
		return false
	}
	return m.part == "" || !slices.ContainsFunc(recordCheckers, isNamed)
}

// doubtsAboutStarts returns when each node was restarted or had its membership changed. Until then it has run with the
// command of its first start, which was checked before the run.
func (t *trial) doubtsAboutStarts() (all []grounds.Doubt) {
	add := func(from time.Duration, nodes []string) {
		all = append(all, grounds.Doubt{Rule: grounds.MistakenStart, Nodes: nodes, From: from, Reason: mistakeReason})
	}
	for _, f := range t.timeline.Faults {
		mayStop := func(node string) bool { return t.timeline.MayStop(&f, node) }
		if f.ChangesMembers() || slices.ContainsFunc(f.Nodes, mayStop) {
			add(f.Inject, f.Nodes)
		}
	}
	requests := evidence.Observations(t.events, evidence.RequestEvent, evidence.RestartRequested,
		evidence.RemovalRequested)
	for _, e := range requests {
		add(e.Time, strings.Fields(e.Node))
	}
	return all
}

// putBypassFirst lets the checker of faults name a run whose nodes have bypassed their links, because that is why other
// checkers cannot decide. A violation still names the run.
func putBypassFirst(results []checkers.Result) {
	at := slices.IndexFunc(results, func(r checkers.Result) bool { return checkers.MeasurementsOf(r).Faults.Bypassed > 0 })
	if at >= 0 {
		moveToFront(results, at)
	}
}

func moveToFront(results []checkers.Result, at int) {
	moved := results[at]
	copy(results[1:], results[:at])
	results[0] = moved
}
