package story

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// wrongAnswers are the mechanisms in which the write should not have been acknowledged or returned.
var wrongAnswers = []evidence.Mechanism{
	evidence.CommitWithoutMajority, evidence.StaleMatchIndex, evidence.OverwrittenRequest, evidence.OldEntryCounted,
	evidence.OldLeaderAccepted,
}

// events returns what happened to a write, without the elections and the faults. The last event is the wrong answer.
func (w *write) events(f Failure) (events []event) {
	c, m := w.c, f.Mechanism
	add := func(on timeline.Copy, does, did string, i importance, isWrong bool) {
		said := statement.Told(on.Record, on.Node, does, did)
		events = append(events, event{Statement: said, nodes: []string{on.Node}, importance: i, isWrong: isWrong})
	}
	successor, _ := w.Successor()
	tailOwners := map[evidence.Mechanism]string{ // whose uncommitted entries matter
		evidence.StaleMatchIndex: w.Leader, evidence.OutdatedLeader: successor.Node,
		evidence.NotApplied: w.Missed.Node, evidence.OldEntryCounted: w.Missed.Node,
	}
	events = c.tails([]string{tailOwners[m]}, w.Op.Call)
	name := w.Name()
	if _, waits := w.Rival(); waits || !w.IsAcknowledged() {
		said := statement.New(statement.Request(w.Op), "A client", "begins "+name)
		events = append(events, event{Statement: said, importance: essential})
		name = "the write"
	}
	hasIt := w.IsOn(w.Missed.Node, w.Missed.Call) == follow.Yes
	isPremature := slices.Contains(wrongAnswers, m) && (m != evidence.OldEntryCounted || !hasIt) ||
		m == evidence.NotApplied && !w.c.IsMajorityAt(timeline.NodesOf(w.Stores(w.Shown.Return)), w.Shown.Return)
	showing := "answers a read that shows " + name
	if w.IsAcknowledged() {
		showing = "acknowledges " + name
	}
	e := c.answerEvent(w.Shown, showing, isPremature)
	e.Statement = e.And(statement.Files(w.Shown.Return), w.holders())
	if unsynced := w.unsyncedCopies(); m == evidence.Unsynced && len(unsynced) > 0 {
		e.Statement = e.And(statement.Files(w.Shown.Return), ", before an fsync on "+lists.And(unsynced))
		e.nodes, e.isWrong = unsynced, true
	}
	events = append(events, e)
	for _, store := range slices.DeleteFunc(w.Stores(w.Missed.Call), w.MayBeOfRead) {
		const does, did = "stores the key of the write", "stored the key of the write"
		if store.Node == f.Node && m == evidence.OldLeaderAccepted {
			add(store, does, did, essential, true)
		} else if store.Node == w.Missed.Node && store.At > w.Shown.Return {
			add(store, does, did, relevant, false)
		}
	}
	for _, loss := range w.Losses() {
		if loss.Crash == nil && m == evidence.EntryRemoved && loss.Node == w.Missed.Node {
			add(loss, "removes the write from its files", "removed the write from its files", essential, true)
		}
	}
	missing := "answers a " + w.Missed.F + " without the write"
	if w.Effect.Kind == timeline.Removes {
		missing = "answers a " + w.Missed.F + " with the deleted value"
	}
	if hasIt && w.copyOn(w.Missed.Node, w.Missed.Call) != Absent {
		missing += ", although its files contain the key"
	}
	return append(events, c.answerEvent(w.Missed, missing, true))
}

// answerEvent returns the event at which a client gets an answer, of which does is the predicate. A node that is
// stopped by then cannot be its subject. Either the answer was under way, or the client has gone on to another node
// without saying to which.
func (c *teller) answerEvent(op histories.Operation, does string, isWrong bool) event {
	e := event{importance: essential, isWrong: isWrong}
	who := checkers.NodeOf(op)
	switch stop := c.StopWhen(op.Node, statement.Answer(op)); {
	case stop == nil:
		e.nodes = []string{op.Node}
	case stop.IsActiveWhen(statement.Request(op)):
		who = "Another node than " + op.Node
	default:
		who = "A reply to a request that was sent before " + op.Node + " stopped arrives, and"
	}
	e.Statement = statement.New(statement.Answer(op), who, does)
	return e
}

// stillLacking returns the event that shows which node has diverged, unless that node has given the first wrong answer.
func (c *teller) stillLacking(v checkers.Violation, first histories.Operation) []event {
	isOfFirst := func(read histories.Operation) bool { return read.Node == first.Node }
	if len(v.Lacking) == 0 || slices.ContainsFunc(v.Lacking, isOfFirst) {
		return nil
	}
	return []event{c.answerEvent(v.Lacking[0], "still lacks the write in its last read", true)}
}

// unsyncedCopies returns the nodes that had stored the write, but not synced it, when it took effect.
func (w *write) unsyncedCopies() []string {
	return lists.Filter(w.c.Nodes, func(node string) bool { return w.copyOn(node, w.Shown.Return) == Unsynced })
}

// holders says in a clause who had stored the write at that answer. A look at the files may have come too late to tell.
func (w *write) holders() string {
	stores := w.Stores(w.Shown.Return)
	nodes := lists.And(timeline.NodesOf(stores))
	isLate := func(c timeline.Copy) bool { return c.Record.Compare(statement.Files(w.Shown.Return)) > 0 }
	switch isMajority := w.c.IsMajorityAt(timeline.NodesOf(stores), w.Shown.Return); {
	case !w.IsFollowed:
		return ""
	case len(stores) == 0:
		return ", which no node was seen to have stored"
	case slices.ContainsFunc(stores, isLate), slices.ContainsFunc(stores, w.MayBeOfRead):
		return ", which at most " + nodes + " can have stored"
	case isMajority:
		return ", which is stored on " + nodes
	}
	return ", which is stored only on " + nodes
}

// ending returns the last events of a failure that is not about one write. A run without a script has them only for a
// stall, two leaders, different states, a failure of a known node, or one with shared events, because nothing selects
// the faults that matter to another one.
func (c *teller) ending(f Failure) []event {
	found := f.Finding
	title := statement.New(statement.Finding(min(f.At, c.End())), "", f.Title)
	last := event{Statement: title, nodes: strings.Fields(f.Node), importance: essential, isWrong: true}
	switch outage := statement.Outage(found.From, min(found.To, c.End())); {
	case found.Conflict != nil && f.Denied.Node != "":
		return c.denial(f, *found.Conflict)
	case found.LastStep != "":
		last.Statement = statement.New(outage, "", found.LastStep)
		last.nodes = cmp.Or(found.Stall, &checkers.Stall{Nodes: last.nodes}).Nodes
		return append(c.tails(last.nodes, found.From), last)
	case found.Class == checkers.ClassLiveness && found.From > 0:
		last.Statement = statement.New(outage, "From "+checkers.Clock(found.From)+" on:", f.Title)
		return []event{last}
	case found.Difference != nil:
		// Nothing shows when the states began to differ, so the story has the recent elections and faults.
		return append(c.tails(found.Nodes, last.at()), last)
	case found.Leaders != nil:
		if leaders := c.LeadersOf(found.Leaders.Term); len(leaders) > 1 {
			again := electionEvent(leaders[1], essential)
			again.Statement, again.isWrong = again.And(again.Record(), " too"), true
			return []event{electionEvent(leaders[0], essential), again}
		}
	}
	if _, isScript := c.Beginning(last.at()); !isScript && len(f.Shared) == 0 && f.Node == "" {
		return nil
	}
	return []event{last}
}

// denial returns the events of a write that has failed and yet took effect.
func (c *teller) denial(f Failure, v checkers.Violation) []event {
	reader, _ := v.SubjectOperation()
	name := "The write of " + histories.Int(timeline.EffectOf(f.Denied).Value).String()
	returned := c.answerEvent(reader, "answers a "+reader.F+" that has found that value", f.Node == "")
	returned.nodes = nil
	// The failure may be that of a connection, so no node need have said anything.
	failed := statement.New(statement.Answer(f.Denied), name, "ends with a definite failure"+checkers.On(f.Denied))
	return []event{{Statement: failed, nodes: []string{f.Node}, importance: essential, isWrong: f.Node != ""}, returned}
}

// tails returns the events at which some nodes got writes that they could not commit, which a leader must replace.
func (c *teller) tails(nodes []string, before time.Duration) (events []event) {
	for _, node := range nodes {
		if tail, has := c.TailOf(node, before); has {
			said := statement.New(tail.Record, node, "gets a write while it is cut off from a majority, and never "+
				"acknowledges it")
			events = append(events, event{Statement: said, nodes: []string{node}, importance: relevant})
		}
	}
	return events
}

func electionEvent(e timeline.Election, i importance) event {
	said := e.Seen.AsNewLeader("is")
	return event{Statement: said, nodes: []string{e.Node}, importance: i, isChange: true, topic: e.Node + " is elected"}
}

// background returns the elections, the faults and the changes around some events, of which the last one is the
// failure. w may be nil.
func (c *teller) background(events []event, w *write, failure Failure) (more []event) {
	m := failure.Mechanism
	last := events[len(events)-1]
	first := slices.Min(lists.Map(lists.Filter(events, func(e event) bool { return !e.isExtra }), event.at))
	since, _ := c.Beginning(min(first, failure.At))
	for _, shared := range failure.Shared {
		since = min(since, shared.At-1)
	}
	rated := func(e event) event {
		e.importance = between
		if e.at() < first {
			e.importance = earlier
		}
		if slices.ContainsFunc(e.nodes, func(node string) bool { return slices.Contains(last.nodes, node) }) {
			e.importance++
		}
		return e
	}
	add := func(e event) {
		if e.Record().Exists() && e.Record().Compare(last.Record()) <= 0 && !slices.ContainsFunc(events, e.isSame) {
			more = slices.DeleteFunc(more, func(told event) bool { return told.topic == e.topic && told.importance < relevant })
			more = append(more, e)
		}
	}
	for i := range c.Faults {
		f := &c.Faults[i]
		isDamage := func(one timeline.Change) bool { return one.Kind == timeline.Damage && one.Fault.ID == f.ID }
		if o := failure.Origin; o != nil && slices.ContainsFunc(o.Changes(), isDamage) {
			continue // The story has that damage already.
		}
		e := rated(c.faultEvent(f))
		if m == evidence.ForgottenVote && c.Effects.Of(f.Kind).Process == histories.ProcessEnded {
			e.importance = relevant
		}
		if o := failure.Origin; o != nil && o.Fault == f && f.LosesPower {
			e.importance = essential
		}
		if w != nil {
			e = w.aboutFault(e, m)
		}
		if since <= e.at() || e.importance == essential {
			add(e)
		}
	}
	for _, one := range c.changes(last.at()) {
		// The path of a write needs the room of the other changes, and the fault of a damage has an event.
		isOwn := w == nil && slices.Equal(last.nodes, []string{one.Node}) && one.Kind != timeline.Damage
		if since <= one.At && one.Kind != timeline.Restart && (isOwn || one.Kind == 0 || one.Kind == timeline.Installation) {
			add(rated(changeEvent(one, 0)))
		}
	}
	// The poll of an election can follow the failure, and the story then ends with that poll.
	for _, election := range c.ElectionsIn(since, last.at()) {
		e := rated(electionEvent(election, 0))
		if w != nil {
			e = w.aboutElection(e, election, m)
		}
		if !slices.ContainsFunc(events, e.isSame) {
			more = append(more, e)
		}
	}
	return more
}

// aboutElection adds to the event of an election what it means for the write.
func (w *write) aboutElection(e event, election timeline.Election, m evidence.Mechanism) event {
	if election.At < w.Op.Call || election.Node == w.Leader && election.Term == w.Term {
		return e
	}
	e.Statement = w.AsNewLeader(election, "is")
	successor, _ := w.Successor()
	rival, _ := w.Rival()
	isOfActor := election == successor || election == rival || election.Node == w.Missed.Node
	if isOfActor || election.At <= w.Shown.Return {
		e.importance = relevant
	}
	if election == successor && m == evidence.OutdatedLeader {
		e.importance = essential
		e.isWrong = true
	}
	return e
}

// aboutFault adds to the event of a fault which nodes have lost the write at it.
func (w *write) aboutFault(e event, m evidence.Mechanism) event {
	losses := lists.Filter(w.Losses(), func(loss timeline.Copy) bool {
		return loss.Crash != nil && loss.Crash.Record == e.Record()
	})
	if len(losses) == 0 {
		return e
	}
	e.Statement = e.And(losses[0].Record, ", and the write is later missing from "+lists.And(timeline.NodesOf(losses)))
	e.importance = relevant
	if m == evidence.Unsynced || m == evidence.UnsyncedSnapshot || m == evidence.LostAtRestart {
		e.importance = essential
		e.isWrong = m != evidence.Unsynced || len(w.unsyncedCopies()) == 0 // else the acknowledgement was
	}
	return e
}

// faultEvent returns the event of the beginning of a fault. It says nothing if the fault has no sentence.
func (c *teller) faultEvent(f *timeline.Fault) event {
	text := c.describeFault(f)
	if _, hasBegun := timeline.BeginningOf(f); !hasBegun || text == "" {
		return event{}
	}
	began, _ := f.Records()
	return event{Statement: statement.New(began, "", text), nodes: f.Nodes, isChange: true, topic: text}
}

// describeFault returns the sentence of a fault. It is "" for one of the links, which every step shows anyway, and for
// a change of the members, which has events of its own.
func (c *teller) describeFault(f *timeline.Fault) string {
	nodes := lists.And(f.Nodes)
	isDown := slices.ContainsFunc(f.Nodes, func(node string) bool { // so the fault may have had no process to act on
		last, isPolled := c.ReportsUntil(f.Inject - 1)[node]
		return isPolled && !last.Up || slices.ContainsFunc(c.Faults, func(other timeline.Fault) bool {
			mayBeStarting := other.Inject <= f.Inject && f.Inject <= other.End(c.End())+timeline.PollDelay
			return other.ID != f.ID && c.MayStop(&other, node) && mayBeStarting
		})
	})
	switch effect := c.Effects.Of(f.Kind); {
	case effect.Links || len(f.Cut) > 0 || len(f.Nodes) == 0 || f.ChangesMembers():
		return ""
	case f.LosesPower:
		return "The power of " + nodes + " fails"
	case effect.Process == histories.ProcessPaused && !isDown:
		return "A pause stops " + nodes
	case f.Tears():
		return "A write of " + nodes + " is torn"
	}
	if format := cmp.Or(faultSentences[f.Kind], faultSentences[f.Kind+" "+f.Params["kind"]]); format != "" && !isDown {
		return fmt.Sprintf(format, nodes)
	}
	return "The " + f.Name + " fault begins on " + nodes
}

// faultSentences has the faults that Raft or its operators have words for.
var faultSentences = map[string]string{
	"kill":            "A crash ends %s",
	"kill-at":         "A crash ends %s in the middle of its writes",
	"term":            "An orderly shutdown of %s is requested",
	"crash-loop":      "A crash loop begins on %s",
	"rolling-restart": "A rolling restart of %s begins",
	"upgrade":         "A rolling upgrade of %s begins",
	"amnesia":         "A crash ends %s, and its disk is erased",
	"late-start":      "The first start of %s is postponed",
	"dns":             "The names of the other nodes do not resolve on %s",
	"clock":           "The clock of %s is changed",
	"host-clock":      "The clock of %s is changed",
	"disk slow":       "The disk of %s becomes slow",
	"disk stall":      "The disk of %s stalls",
	"disk error":      "The disk of %s has begun to return errors",
	"file":            "The files of %s are changed",
	"transfer":        "A transfer of the leadership to %s is requested",
	"maintain":        "The maintenance of %s begins",
}
