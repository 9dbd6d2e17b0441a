package traces

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
)

// Invariants checks the nodes' traces against Raft's invariants, I1 to I18 of package invariants. It leaves liveness
// (I17) to the liveness checker. Without OneClock or SharedClock it does not compare timestamps of different nodes,
// since their clocks may be skewed, and so not the index of a read with the entries that other nodes had committed
// (part of I16).
type Invariants struct {
	// OneClock is true if the events of all nodes have different times of the same clock, as in a simulation.
	OneClock bool
	// SharedClock is OneClock for processes on one machine. It applies only while every trace is complete, and if no fault
	// has removed durable data: otherwise the cause of an event may be missing.
	SharedClock bool
	// Evidence, if it is not nil, comes from events that were checked as they happened. No traces are read then.
	Evidence *checkers.InvariantsEvidence
	// AppliedTerms is true if the nodes' status reports the term of the last applied entry, like etcd's, and not the
	// current term. The former decreases at a restart until the log is applied again.
	AppliedTerms bool
	// Observed is true if the traces come from hooks in a Raft library, and have enough for only some of the invariants.
	Observed bool
}

// Name is "raft-invariants".
func (*Invariants) Name() string { return checkers.InvariantsName }

// Check reads the traces. Invariants that depend on the missing part of an incomplete trace are undecided. Without
// complete traces it checks the terms of the nodes' status, and the summary names the unchecked invariants.
func (c *Invariants) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	result := c.checkWithQuorums(ctx, run)
	if result.Verdict == checkers.Invalid || c.Evidence != nil || len(run.Traces) == 0 {
		return result
	}
	byStatus := c.checkStatuses(run)
	if byStatus.Verdict == checkers.Invalid && !c.refutes(ctx, run, result, byStatus) {
		return byStatus
	}
	return result
}

// refutes reports whether the traces show that no term has decreased where the statuses say so. That needs complete
// traces, which go on until the time of those statuses. The traces from the hooks of a library can always end early.
func (c *Invariants) refutes(ctx context.Context, run *checkers.Run, byTraces, byStatus checkers.Result) bool {
	traced := checkers.Find[*checkers.InvariantsEvidence](byTraces)
	if c.Observed || byTraces.Verdict != checkers.Valid || traced.Report.Checks[invariants.TermMonotone] == 0 {
		return false
	}
	ends := checkTraces(ctx, run, false, nil).ends
	isAfterTrace := func(v invariants.Violation) bool {
		end, isKnown := ends[v.Node]
		return isKnown && time.Unix(0, end.last).Before(run.Started.Add(v.At-termStored))
	}
	return !slices.ContainsFunc(checkers.Find[*checkers.InvariantsEvidence](byStatus).Report.Violations, isAfterTrace)
}

// checkWithQuorums leaves out the invariants that do not apply to the quorums of the system.
func (c *Invariants) checkWithQuorums(ctx context.Context, run *checkers.Run) checkers.Result {
	result := c.check(ctx, run)
	evidence := checkers.Find[*checkers.InvariantsEvidence](result)
	if !run.Traits.FlexibleQuorums || evidence == nil || len(run.Traces) == 0 {
		return result
	}
	evidence.Report.Retain(func(i invariants.Invariant) bool { return !slices.Contains(countMajorities, i) })
	result = judgeInvariants(evidence, ctx)
	if result.Verdict == checkers.Valid {
		result.Summary += "; not checked with flexible quorums: " + listed(countMajorities)
	}
	return result
}

// countMajorities are the invariants that only a system with ordinary quorums has.
var countMajorities = []invariants.Invariant{invariants.VoteQuorum, invariants.CommitRule, invariants.LinearizableReads}

func (c *Invariants) check(ctx context.Context, run *checkers.Run) checkers.Result {
	if c.Evidence != nil {
		return judgeInvariants(c.Evidence, ctx)
	}
	if len(run.Traces) == 0 {
		return c.checkStatuses(run)
	}
	if c.Observed {
		return c.checkObserved(ctx, run)
	}
	if c.OneClock {
		run = withoutDetectableDamage(run)
	}
	ordered := c.OneClock || c.SharedClock && len(run.Breaches) == 0 && len(run.Traces) == len(run.Nodes)
	pass := checkTraces(ctx, run, ordered, nil)
	// The lines after a start with a used number look out of order, but a simulation has lost none of them.
	hasAllLines := (c.OneClock || ordered && run.Virtual) && len(run.Damaged) == 0
	restarted := hasAllLines && slices.ContainsFunc(pass.evidence.Report.Violations, reusesStart)
	if len(pass.evidence.Report.Violations) == 0 || restarted {
		return judgeInvariants(pass.evidence, ctx)
	}
	return judgeInvariants(withoutGaps(ctx, run, pass), ctx)
}

// withoutDetectableDamage returns a run in which damage that checksums must detect does not allow a node to restart
// with less data. The former simulator of the reference node has judged its stored runs in that way.
// Real runs keep the allowance, because the size of the last write before a kill is only estimated.
func withoutDetectableDamage(run *checkers.Run) *checkers.Run {
	strict := *run
	strict.Breaches = slices.DeleteFunc(slices.Clone(run.Breaches), func(b checkers.BrokenAssumption) bool {
		return run.Checksums && b.Detectable
	})
	return &strict
}

// checkStatuses checks the terms in the statuses of the nodes.
func (c *Invariants) checkStatuses(run *checkers.Run) checkers.Result {
	hasTerm := func(e histories.Event) bool { return e.Status != nil && e.Status.Term > 0 }
	return judging.EachGroup(run, hasTerm, func(run *checkers.Run, _ *histories.Split, group string) checkers.Result {
		run = untilReplicasMove(run, group)
		evidence := newInvariantsEvidence(run)
		result := checkTerms(evidence, run, c.AppliedTerms)
		for i := range evidence.Report.Violations {
			evidence.Report.Violations[i].Group = group
		}
		return result
	})
}

// reusesStart reports whether the violation is a start with the number of an earlier one.
func reusesStart(v invariants.Violation) bool {
	return v.Invariant == invariants.Membership && len(v.Events) == 1 && v.Events[0].Kind == invariants.Boot
}

func newInvariantsEvidence(run *checkers.Run) *checkers.InvariantsEvidence {
	evidence := &checkers.InvariantsEvidence{Nodes: slices.Sorted(maps.Keys(run.Traces))}
	for _, node := range run.Nodes {
		if _, traced := run.Traces[node]; !traced {
			evidence.Untraced = append(evidence.Untraced, node)
		}
	}
	return evidence
}

// tracePass is the result of reading all traces once.
type tracePass struct {
	evidence *checkers.InvariantsEvidence
	ordered  bool
	// ends has the end of each node's trace.
	ends map[string]traceEnd
}

// traceEnd is where a trace ends.
type traceEnd struct {
	events int
	// last is the time of the last event.
	last int64
	// inSequence is the time of the last event before any number is skipped.
	inSequence int64
}

// checkTraces checks the traces of a run; if ordered, in the order of their times. gaps has the nodes whose traces are
// known to be incomplete, with the reason. Only the intact lines of these traces are read.
func checkTraces(ctx context.Context, run *checkers.Run, ordered bool, gaps map[string]string) tracePass {
	checker, evidence := invariants.New(invariants.Options{OneClock: ordered}), newInvariantsEvidence(run)
	pass := tracePass{evidence, ordered, make(map[string]traceEnd)}
	for _, broken := range run.Breaches {
		checker.DataLost(broken.Node, describeDataLoss(broken))
	}
	for _, node := range evidence.Untraced {
		checker.Untraced(node)
	}
	cut := checkers.CutTraces(run)
	maps.Copy(cut, gaps)
	if invariants.IsTLA(ctx, run.Traces) {
		for node, why := range cut {
			checker.Incomplete(node, why)
		}
		intact := maps.Clone(run.Traces)
		maps.DeleteFunc(intact, func(node, path string) bool { return gaps[node] != "" && run.Damaged[path].Why != "" })
		found := checker.CheckTLA(ctx, intact)
		evidence.Report, evidence.Events, evidence.Unsupported = found.Report, found.Events, found.Unsupported
		nameMembers(evidence, found.Owners)
		return pass
	}
	// owners maps the identities of members to their nodes.
	owners := make(map[string]string)
	var traces []iter.Seq[invariants.Event]
	for _, node := range evidence.Nodes {
		traces = append(traces, func(yield func(invariants.Event) bool) {
			more := true
			err := pass.read(ctx, run, node, gaps[node] != "", func(e invariants.Event) {
				owners[e.Node] = node
				more = more && yield(e)
			})
			if err != nil {
				cut[node] = cmp.Or(gaps[node], err.Error())
			}
			if cut[node] != "" {
				checker.Incomplete(node, cut[node])
			}
		})
	}
	if ordered {
		inOrderOfTime(traces, checker.Add)
	} else {
		oneAfterTheOther(traces, checker.Add)
	}
	for identity, node := range owners { // Other traces call the node by its identity.
		if cut[node] != "" {
			checker.Incomplete(identity, cut[node])
		}
	}
	evidence.Report = checker.Finish()
	nameMembers(evidence, owners)
	return pass
}

// read calls yield with the events of a node, or only with those in the intact lines of its trace.
func (p tracePass) read(
	ctx context.Context, run *checkers.Run, node string, onlyIntact bool, yield func(invariants.Event),
) error {
	path := run.Traces[node]
	file, err := tracefile.Open(ctx, path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // The file is only read.
	lines := io.Reader(file)
	if onlyIntact {
		lines = &lineLimit{file, checkers.IntactLines(run, path)}
	}
	type place struct {
		node             string
		incarnation, seq uint64
	}
	// places has the last event of each group.
	places := make(map[string]place)
	var end traceEnd
	inSequence := true
	err = invariants.ReadFrom(ctx, lines, path, node, func(e invariants.Event) {
		last := places[e.Group]
		continues := e.Incarnation == last.incarnation && e.Seq == last.seq+1
		starts := e.Seq == 1 && (e.Incarnation == 1 || e.Node == last.node && e.Incarnation == last.incarnation+1)
		if inSequence = inSequence && (continues || starts); inSequence {
			end.inSequence = e.Time
		}
		end.events, end.last, places[e.Group] = end.events+1, e.Time, place{e.Node, e.Incarnation, e.Seq}
		yield(e)
	})
	p.ends[node] = end
	p.evidence.Events += uint64(end.events)
	return err
}

// nameMembers replaces the identities of members by their names, with the ID where a name has several.
func nameMembers(e *checkers.InvariantsEvidence, owners map[string]string) {
	called := make(map[string]int)
	for _, owner := range owners {
		called[owner]++
	}
	// The longest first: #12 is not #1.
	identities := slices.SortedFunc(maps.Keys(owners), func(a, b string) int { return len(b) - len(a) })
	var pairs []string
	for _, identity := range identities {
		name := owners[identity]
		if called[name] > 1 && name != identity {
			name += identity
		}
		pairs = append(pairs, identity, name)
	}
	names := strings.NewReplacer(pairs...)
	for i := range e.Report.Violations {
		v := &e.Report.Violations[i]
		v.Explanation = names.Replace(v.Explanation)
		for j := range v.Events {
			event := &v.Events[j]
			event.Owner = cmp.Or(owners[event.Node], event.Owner)
			*event = event.Named(names.Replace)
		}
	}
	var incomplete map[string]string
	if len(e.Report.Incomplete) > 0 {
		incomplete = make(map[string]string)
	}
	for node, why := range e.Report.Incomplete {
		if owner, known := owners[node]; known {
			node = owner
		}
		incomplete[node] = names.Replace(why)
	}
	e.Report.Incomplete = incomplete
	for i := range e.Report.Undecided {
		e.Report.Undecided[i].Reason = names.Replace(e.Report.Undecided[i].Reason)
	}
}

func judgeInvariants(e *checkers.InvariantsEvidence, ctx context.Context) checkers.Result {
	result := checkers.Result{Evidence: e}
	r := &e.Report
	known := e.NotTested != nil // The list is already set if the statuses were checked.
	for _, i := range invariants.All() {
		if !known && r.Checks[i] == 0 && !slices.Contains(e.Unsupported, i) {
			e.NotTested = append(e.NotTested, i)
		}
	}
	switch {
	case len(r.Violations) > 0:
		// The title of the run is that of the earliest violation too.
		first := slices.MinFunc(r.Violations, func(a, b invariants.Violation) int {
			return cmp.Compare(timeOf(a), timeOf(b))
		})
		result.Verdict, result.Group = checkers.Invalid, first.Group
		result.Summary = fmt.Sprintf("%s%s, %s: %s", checkers.InGroup(first.Group), first.Invariant, first.Name,
			first.Explanation)
		result.Summary += checkers.AndMore(len(r.Violations)-1+r.More, "violation")
	case ctx.Err() != nil:
		result.Verdict, result.Summary = checkers.Unknown, "the check was interrupted"
	case len(r.Incomplete) > 0 || len(e.Untraced) > 0:
		result.Verdict = checkers.Unknown
		result.Summary = "no violation, but incomplete traces: " + strings.Join(describeHoles(e), "; ")
	case e.Events == 0:
		result.Verdict, result.Summary = checkers.Unknown, "the traces are empty: nothing to check"
	default:
		result.Verdict = checkers.Valid
		result.Summary = fmt.Sprintf("the checks of %d of Raft's invariants found no violation in %d events of %s",
			len(r.Checks), e.Events, words.Plural(len(e.Nodes), "node"))
		if len(e.NotTested) > 0 {
			result.Summary += fmt.Sprintf("; not exercised: %s", listed(e.NotTested))
		}
		if len(e.Unsupported) > 0 {
			result.Summary += "; not checked with this format of traces: " + listed(e.Unsupported)
		}
	}
	return result
}

// describeHoles lists the missing parts of traces.
func describeHoles(e *checkers.InvariantsEvidence) []string {
	var list []string
	for _, node := range slices.Sorted(maps.Keys(e.Report.Incomplete)) {
		list = append(list, node+": "+e.Report.Incomplete[node])
	}
	for _, node := range e.Untraced {
		list = append(list, node+": no trace")
	}
	return list
}

func listed(list []invariants.Invariant) string {
	return lists.Join(list, ", ", func(i invariants.Invariant) string { return fmt.Sprintf("%s (%s)", i, i.Name()) })
}

func describeDataLoss(b checkers.BrokenAssumption) string {
	return b.String() + " may have removed persisted data"
}
