package checkers

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
)

// Faults checks that every planned fault took effect and was healed, with evidence of both. Otherwise the run is
// unknown, since it tested less than planned. The history must agree with that evidence: a node that answers a request
// while it is supposed to be down or paused has escaped its fault.
//
// The steps of a random schedule can conflict: no step can pause a node that another has killed. Such a step is
// skipped. The run is unknown only if an entry of --nemesis had no effect at all, or if more than half of the steps
// that began were skipped.
type Faults struct {
	Planned int // faults in the schedule
	// Unlinked: no node ever connected to another over the links that faults of the network act on, so these had no
	// effect.
	Unlinked bool
	// Stopped: the run ended early, at a violation. Only the faults that had begun must have taken effect.
	Stopped bool
	// DirectClients: every answer comes from the node that its event names. Otherwise a client may have asked another
	// node, so answers contradict a fault only while all nodes are down or paused.
	DirectClients bool
}

// Name is "faults".
func (*Faults) Name() string { return "faults" }

// Check follows each fault through its phases.
func (f *Faults) Check(_ context.Context, run *Run) Result {
	evidence := &FaultsEvidence{
		Planned: f.Planned, ByName: make(map[string]int), LeaderUnknown: isLeaderUnknown(run.History),
	}
	lives := make(map[int]*life)
	leaders := make(lastStatus)
	for i := range run.History {
		e := &run.History[i]
		leaders.note(e)
		if e.Fault == nil {
			continue
		}
		l := lives[e.Fault.ID]
		if l == nil {
			l = &life{fault: e.Fault}
			lives[e.Fault.ID] = l
		}
		l.note(e, leaders)
	}
	for id, c := range contradictions(run, f.DirectClients) {
		lives[id].contradicted = c.explain(run.Faults.Of(lives[id].fault.Name))
	}
	for _, id := range slices.Sorted(maps.Keys(lives)) {
		evidence.add(lives[id])
	}
	evidence.Problems = append(evidence.Problems, withoutEffect(lives)...)
	evidence.Problems = append(evidence.Problems, missedData(run.History)...)
	began := len(lives) - evidence.Late
	if began+evidence.Late < f.Planned && (!f.Stopped || began == 0) {
		evidence.Problems = append(evidence.Problems,
			fmt.Sprintf("only %d of %s began", began, plural(f.Planned, "planned fault")))
	}
	on := 0
	for fault, landed := range evidence.ByName {
		if run.Faults.Of(fault).Links {
			on += landed
		}
	}
	if f.Unlinked && on > 0 {
		evidence.Problems = append(evidence.Problems,
			fmt.Sprintf("%s had no effect: no node connected to another over the link between them; configure "+
				"the addresses of peers by .Dial (in Go, Cluster.Dial), not by .Listen", plural(on, "network fault")))
	}
	return f.judge(evidence, began)
}

func (f *Faults) judge(e *FaultsEvidence, began int) Result {
	result := Result{Evidence: e, Verdict: Valid}
	early := f.Stopped && began < f.Planned
	switch {
	case early && began == 0:
		result.Verdict = Unknown
		result.Summary = "the run was stopped before the first of " + plural(f.Planned, "planned fault")
	case early && len(e.Problems) > 0:
		result.Verdict = Unknown
		result.Summary = fmt.Sprintf("the run was stopped after %d of %d planned faults; %d injected, %d healed: %s",
			began, f.Planned, e.Landed, e.Healed, strings.Join(e.Problems, "; "))
	case early:
		result.Summary = fmt.Sprintf("the run was stopped after %d of %d planned faults; each took effect and "+
			"was healed, %s", began, f.Planned, e.OnLeaderText())
	case len(e.Problems) > 0:
		result.Verdict = Unknown
		result.Summary = fmt.Sprintf("of %s, %d injected and %d healed: %s", plural(max(f.Planned, began), "planned fault"),
			e.Landed, e.Healed, strings.Join(e.Problems, "; "))
	case f.Planned == 0 && e.Landed == 0:
		result.Summary = "no fault was planned"
	default:
		result.Summary = fmt.Sprintf("%s injected and healed, %s%s", plural(e.Landed, "fault"), e.OnLeaderText(), e.omitted())
	}
	return result
}

const revealsLeader = "status or leader-line in the system file (Capabilities in Go) would reveal it"

// OnLeaderText says how many faults hit the leader, or why that is unknown.
func (e *FaultsEvidence) OnLeaderText() string {
	if e.LeaderUnknown {
		return "the leader is unknown, but " + revealsLeader
	}
	return fmt.Sprintf("%d on the leader", e.OnLeader)
}

// isLeaderUnknown reports whether no node has ever reported its role, and no fault names the leader.
func isLeaderUnknown(events []histories.Event) bool {
	for i := range events {
		if e := &events[i]; e.Status != nil && e.Status.Role != "" || e.Fault != nil && e.Fault.Leader != "" {
			return false
		}
	}
	return true
}

// omitted counts the steps of a random schedule without effect.
func (e *FaultsEvidence) omitted() string {
	text := ""
	if e.Skipped > 0 {
		text += fmt.Sprintf("; skipped because of other active faults: %d", e.Skipped)
	}
	if e.Late > 0 {
		text += fmt.Sprintf("; not started before the end: %d", e.Late)
	}
	return text
}

// withoutEffect returns the requested faults of which no random step took effect.
func withoutEffect(lives map[int]*life) (problems []string) {
	effective, skipped := make(map[string]int), make(map[string]*life)
	random, lost, late := 0, 0, 0
	for _, id := range slices.Sorted(maps.Keys(lives)) {
		l := lives[id]
		if l.fault.Drawn == "" {
			continue
		}
		switch {
		case l.late():
			late++
			continue
		case l.skipped():
			lost++
			skipped[l.fault.Drawn] = l
		case l.landed != nil:
			effective[l.fault.Drawn]++
		}
		random++
	}
	for _, name := range slices.Sorted(maps.Keys(skipped)) {
		if effective[name] == 0 {
			l := skipped[name]
			problems = append(problems, fmt.Sprintf("no fault of %q took effect: fault %d (%s of %s): %s; active then: %s",
				name, l.fault.ID, l.fault.Name, target(l.fault), l.missed.Error, strings.Join(l.missed.Fault.Beside, ", ")))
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

// life is the course of a fault.
type life struct {
	fault        *histories.Fault // of its last event with targets
	landed       *histories.Event
	ended        *histories.Event // Healed or Stuck, the last of them
	missed       *histories.Event
	onLeader     bool
	contradicted string // how the clients' operations show that it had no effect
}

// skipped reports whether a random step failed because of other active faults.
func (l *life) skipped() bool {
	return l.fault.Drawn != "" && l.missed != nil && len(l.missed.Fault.Beside) > 0
}

// late reports whether the run ended before a random step began.
func (l *life) late() bool { return l.fault.Drawn != "" && l.missed != nil && l.missed.Fault.Late }

func (l *life) note(e *histories.Event, leaders lastStatus) {
	switch e.Fault.Phase {
	case histories.Inject:
		l.onLeader = slices.Contains(e.Fault.Nodes, leaders.leader(e.Fault))
	case histories.Landed:
		l.landed = e
	case histories.Missed:
		l.missed = e
	case histories.Healed, histories.Stuck:
		l.ended = e
	}
	if len(e.Fault.Nodes) > 0 {
		l.fault = e.Fault
	}
}

func (e *FaultsEvidence) add(l *life) {
	problem := func(format string, args ...any) {
		name := fmt.Sprintf("fault %d (%s of %s): ", l.fault.ID, histories.FaultTitle(l.fault.Name), target(l.fault))
		e.Problems = append(e.Problems, name+fmt.Sprintf(format, args...))
	}
	switch {
	case l.contradicted != "":
		problem("%s", l.contradicted)
	case l.late():
		e.Late++
	case l.skipped():
		e.Skipped++
	case l.landed == nil && l.missed != nil:
		problem("%s", histories.MissedText(l.missed.Error))
	case l.landed == nil:
		problem("no record that it took effect")
	case l.missed != nil && l.missed.Fault.NoEffect:
		problem("%s", l.missed.Error)
	case l.missed != nil:
		problem("ended early: %s", l.missed.Error)
	case len(l.landed.Fault.Proof) == 0:
		problem("no evidence that it took effect")
	default:
		e.Landed++
		e.ByName[l.fault.Name]++
		if l.onLeader {
			e.OnLeader++
		}
	}
	switch {
	case l.ended != nil && l.ended.Fault.Phase == histories.Stuck:
		problem("not healed: %s", l.ended.Error)
	case l.landed == nil || l.skipped() || l.late():
	case l.ended == nil:
		problem("still active at the end of the recording")
	case len(l.ended.Fault.Proof) == 0:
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

// leader returns the leader of the highest reported term; "" for none. An isolated node may still report an older term.
// With several Raft groups it returns the leader at which a fault was aimed.
func (s lastStatus) leader(f *histories.Fault) string {
	if f.Group != "" || f.Target == "busiest" {
		return f.Leader
	}
	leader, term := "", uint64(0)
	for _, node := range slices.Sorted(maps.Keys(s)) {
		if status := s[node]; status.Up && status.Role == "leader" && (leader == "" || status.Term > term) {
			leader, term = node, status.Term
		}
	}
	return leader
}
