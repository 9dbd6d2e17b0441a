package verdict

import (
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// mistake is what a run has shown to be wrong with its setup. The zero value is none.
type mistake struct {
	title, text string
	allLead     bool // see [rundir.Judgement]
}

// mistake returns the mistake of a run that has these results.
func (t *trial) mistake(results []checkers.Result) mistake {
	for i := range t.events {
		if e := &t.events[i]; e.Process == histories.Observer && e.F == histories.Mistaken {
			return mistake{
				title: "The system file or its client program has a mistake", text: "the system file has a mistake: " + e.Error,
			}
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
	if !shared || term == 0 && checkers.Overall(results) != checkers.Invalid {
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
	leaders := checkers.Find[*checkers.LeadersEvidence](results...)
	if leaders == nil || len(leaders.Conflicts) == 0 {
		return 0, false
	}
	first := leaders.Conflicts[0]
	isFirst := first.Generation == 0 && first.Term == leaders.Terms[0].Term
	return first.Term, isFirst && first.Group == "" && len(first.Claims) == len(t.Facts.Nodes)
}

// apply lets the results of a run begin with the mistake, and have no violation, because the clients and the faults may
// have misunderstood the system.
func (m mistake) apply(j *rundir.Judgement) {
	if m.text == "" {
		return
	}
	j.Mistake = m.text
	j.AllLead = m.allLead
	all := []checkers.Result{{Checker: rundir.NeedSystemFile, Verdict: checkers.Unknown, Summary: m.text}}
	for _, r := range j.Results {
		if r.Checker == rundir.NeedSystemFile { // what else the file lacks may follow from the mistake
			continue
		}
		if r.Verdict == checkers.Invalid {
			r = checkers.Result{
				Checker: r.Checker, Verdict: checkers.Unknown, Took: r.Took,
				Summary: "this may follow from the mistake in the system file: " + r.Summary,
			}
		}
		all = append(all, r)
	}
	j.Results = all
	if !slices.Contains(j.Missing, rundir.NeedSystemFile) {
		j.Missing = append(j.Missing, rundir.NeedSystemFile)
	}
}

// putBypassFirst lets the checker of faults name a run whose nodes have bypassed their links, because that is why other
// checkers cannot decide. A violation still names the run.
func putBypassFirst(results []checkers.Result) {
	at := slices.IndexFunc(results, func(r checkers.Result) bool {
		faults := checkers.Find[*checkers.FaultsEvidence](r)
		return faults != nil && faults.Bypassed > 0
	})
	if at >= 0 {
		moveToFront(results, at)
	}
}

func moveToFront(results []checkers.Result, at int) {
	moved := results[at]
	copy(results[1:], results[:at])
	results[0] = moved
}
