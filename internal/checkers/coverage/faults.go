package coverage

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/windows"
)

// Faults checks that every planned fault took effect and was healed, with evidence of both. Otherwise the run is
// unknown, since it tested less than planned. The history must agree with that evidence: a node that answers a request
// while it is supposed to be down or paused has escaped its fault.
//
// The steps of a random schedule can conflict: no step can pause a node that another has killed. Such a step is
// skipped. The run is unknown only if an entry of --nemesis had no effect at all, or if more than half of the steps
// that began were skipped.
type Faults struct {
	// Planned is the number of faults in the schedule.
	Planned int
	// Unlinked is true if no node ever connected to another over the links that faults of the network act on, so these had
	// no effect.
	Unlinked bool
	// Stopped is true if the run ended early, at a violation. Only the faults that had begun must have taken effect.
	Stopped bool
	// DirectClients is true if every answer comes from the node that its event names. Otherwise a client may have asked
	// another node, so answers contradict a fault only while all nodes are down or paused.
	DirectClients bool
}

// Name is "faults".
func (*Faults) Name() string { return "faults" }

// Check follows each fault through its phases.
func (f *Faults) Check(_ context.Context, run *checkers.Run) checkers.Result {
	evidence := &checkers.FaultsEvidence{
		Planned: f.Planned, ByName: make(map[string]int), LeaderUnknown: isLeaderUnknown(run.History),
	}
	records := faultRecords(run.History)
	for id, c := range contradictions(run, f.DirectClients) {
		records[id].contradicted = c.explain(run.Faults.Of(records[id].fault.Name))
	}
	for _, id := range slices.Sorted(maps.Keys(records)) {
		addRecord(evidence, records[id])
	}
	evidence.Problems = append(evidence.Problems, withoutEffect(records)...)
	evidence.Problems = append(evidence.Problems, missedData(run.History)...)
	began := len(records) - evidence.Late
	wasCutShort := f.Stopped && began > 0
	if len(records) < f.Planned && !wasCutShort {
		evidence.Problems = append(evidence.Problems,
			fmt.Sprintf("only %d of %s began", began, words.Plural(f.Planned, "planned fault")))
	}
	on := 0
	for fault, count := range evidence.ByName {
		if run.Faults.Of(fault).Links {
			on += count
		}
	}
	if f.Unlinked && on > 0 {
		evidence.Bypassed = on
		evidence.Problems = append(evidence.Problems,
			fmt.Sprintf("%s had no effect: no node connected to another over the link between them; configure "+
				"the addresses of peers by .Dial (in Go, Cluster.Dial), not by .Listen", words.Plural(on, "network fault")))
	}
	return f.judge(evidence, began)
}

func (f *Faults) judge(e *checkers.FaultsEvidence, began int) checkers.Result {
	result := checkers.Result{Evidence: e, Verdict: checkers.Valid}
	early := f.Stopped && began < f.Planned
	switch {
	case early && began == 0:
		result.Verdict = checkers.Unknown
		result.Summary = "the run was stopped before the first of " + words.Plural(f.Planned, "planned fault")
	case early && len(e.Problems) > 0:
		result.Verdict = checkers.Unknown
		result.Summary = fmt.Sprintf("the run was stopped after %d of %d planned faults; %d injected, %d healed: %s",
			began, f.Planned, e.Landed, e.Healed, strings.Join(e.Problems, "; "))
	case early:
		result.Summary = fmt.Sprintf("the run was stopped after %d of %d planned faults; each took effect and "+
			"was healed", began, f.Planned)
	case len(e.Problems) > 0:
		result.Verdict = checkers.Unknown
		result.Summary = fmt.Sprintf("of %s, %d took effect, and %d of those healed: %s",
			words.Plural(max(f.Planned, began), "fault"), e.Landed, e.Healed, strings.Join(e.Problems, "; "))
	case f.Planned == 0 && e.Landed == 0:
		result.Summary = "no fault was planned"
	default:
		result.Summary = words.Plural(e.Landed, "fault") + " injected and healed" + describeOmitted(e)
	}
	return result
}

// isLeaderUnknown reports whether no node has ever reported its role, and no fault names the leader.
func isLeaderUnknown(events []histories.Event) bool {
	for i := range events {
		e := &events[i]
		reportsRole := e.Status != nil && e.Status.Role != ""
		namesLeader := e.Fault != nil && e.Fault.Leader != ""
		if reportsRole || namesLeader {
			return false
		}
	}
	return true
}

// describeOmitted counts the steps of a random schedule without effect.
func describeOmitted(e *checkers.FaultsEvidence) string {
	text := ""
	if e.Skipped > 0 {
		text += fmt.Sprintf("; skipped because of other active faults: %d", e.Skipped)
	}
	if e.Late > 0 {
		text += fmt.Sprintf("; not in full effect before the end: %d", e.Late)
	}
	return text
}

// withoutEffect returns the requested faults of which no random step took effect.
func withoutEffect(records map[int]*faultRecord) (problems []string) {
	effective, skipped := make(map[string]int), make(map[string]*faultRecord)
	random, lost, late := 0, 0, 0
	for _, id := range slices.Sorted(maps.Keys(records)) {
		r := records[id]
		if r.fault.Drawn == "" {
			continue
		}
		switch {
		case r.late():
			late++
			continue
		case r.skipped():
			lost++
			skipped[r.fault.Drawn] = r
		case r.effect.Happened():
			effective[r.fault.Drawn]++
		}
		random++
	}
	for _, name := range slices.Sorted(maps.Keys(skipped)) {
		if effective[name] == 0 {
			r := skipped[name]
			problems = append(problems, fmt.Sprintf("no fault of %q took effect: fault %d (%s of %s): %s; active then: %s",
				name, r.fault.ID, r.fault.Name, target(r.fault), r.missed.Error, strings.Join(r.missed.Fault.Beside, ", ")))
		}
	}
	if late > 0 && random == 0 {
		problems = append(problems, fmt.Sprintf("the run ended before any of %d random faults began", late))
	}
	if 2*lost > random {
		problems = append(problems, fmt.Sprintf("%d of %d random faults were skipped because of other active faults", lost,
			random))
	}
	return problems
}

// faultRecord is what became of a step.
type faultRecord struct {
	fault          *histories.Fault
	effect, missed histories.FaultEvent
	// ended is the last event with the phase Healed or Stuck.
	ended    histories.FaultEvent
	onLeader bool
	givenUp  bool
	// contradicted is how the clients' operations show that it had no effect.
	contradicted string
}

// faultRecords returns the steps of a history by their IDs.
func faultRecords(events []histories.Event) map[int]*faultRecord {
	records := make(map[int]*faultRecord)
	for _, f := range histories.FaultIntervals(events) {
		records[f.Fault.ID] = &faultRecord{
			fault: f.Fault, effect: f.Last(histories.TookEffect), missed: f.Last(histories.Missed),
			ended: f.Last(histories.Healed, histories.Stuck), givenUp: windows.WasGivenUp(f),
		}
	}
	leaders := make(lastStatus)
	for i := range events {
		leaders.note(&events[i])
		if f := events[i].Fault; f != nil && f.Phase == histories.Inject {
			records[f.ID].onLeader = slices.Contains(f.Nodes, leaders.leader(f))
		}
	}
	return records
}

// skipped reports whether a random step failed because of other active faults.
func (r *faultRecord) skipped() bool {
	return r.fault.Drawn != "" && r.missed.Happened() && len(r.missed.Fault.Beside) > 0
}

// late reports whether the run ended before a random step began.
func (r *faultRecord) late() bool {
	return r.fault.Drawn != "" && r.missed.Happened() && r.missed.Fault.Late
}

func addRecord(e *checkers.FaultsEvidence, r *faultRecord) {
	problem := func(format string, args ...any) {
		name := fmt.Sprintf("fault %d (%s of %s): ", r.fault.ID, r.fault.Title(), target(r.fault))
		e.Problems = append(e.Problems, name+fmt.Sprintf(format, args...))
	}
	switch {
	case r.contradicted != "":
		e.Escaped++
		problem("%s", r.contradicted)
	case r.late():
		e.Late++
	case r.skipped():
		e.Skipped++
	case r.givenUp: // The proof of its healing says what the members are.
	case r.missed.Happened() && r.missed.Fault.Hung != "":
		problem("%s did not exit when it was asked to stop (%s)", r.missed.Fault.Hung, r.missed.Error)
	case !r.effect.Happened() && r.missed.Happened():
		problem("%s", histories.MissedText(r.missed.Error))
	case !r.effect.Happened():
		problem("no record that it took effect")
	case r.missed.Happened() && r.missed.Fault.NoEffect:
		problem("%s", r.missed.Error)
	case r.missed.Happened():
		problem("ended early: %s", r.missed.Error)
	case len(r.effect.Fault.Proof) == 0:
		problem("no evidence that it took effect")
	default:
		e.Landed++
		e.ByName[r.fault.Name]++
		if r.onLeader {
			e.OnLeader++
		}
	}
	switch {
	case r.ended.Happened() && r.ended.Fault.Phase == histories.Stuck:
		problem("not healed: %s", r.ended.Error)
	case !r.effect.Happened() || r.skipped() || r.late():
	case !r.ended.Happened():
		problem("still active at the end of the recording")
	case len(r.ended.Fault.Proof) == 0:
		problem("no evidence that it was healed")
	default:
		e.Healed++
	}
}

func target(f *histories.Fault) string {
	nodes := strings.Join(f.Nodes, " ")
	if nodes == "" || nodes == f.Target {
		return f.Target
	}
	return f.Target + ", " + nodes
}

// lastStatus has the last status of each node.
type lastStatus map[string]*histories.Status

func (s lastStatus) note(e *histories.Event) {
	if e.Process == histories.Observer && e.Status != nil {
		s[e.Node] = e.Status
	}
}

// leader returns the leader of the highest reported term, or "" if there is none. An isolated node may still report an
// older term. With several Raft groups it returns the leader at which a fault was aimed.
func (s lastStatus) leader(f *histories.Fault) string {
	if f.Group != "" || f.Target == "busiest" {
		return f.Leader
	}
	leader, term := "", uint64(0)
	for _, node := range slices.Sorted(maps.Keys(s)) {
		status := s[node]
		isNewest := leader == "" || status.Term > term
		if status.Up && status.Role == "leader" && isNewest {
			leader, term = node, status.Term
		}
	}
	return leader
}
