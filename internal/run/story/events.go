package story

import (
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

// wrongAnswers are the mechanisms in which the write should not have been acknowledged or returned.
var wrongAnswers = []evidence.Mechanism{
	evidence.CommitWithoutMajority, evidence.StaleMatchIndex, evidence.OverwrittenRequest, evidence.OldEntryCounted,
	evidence.OldLeaderAccepted,
}

// events returns what happened to a write, without the elections and the faults. The last event is the wrong answer.
func (w *write) events(f Failure) (events []event) {
	c, m := w.c, f.Mechanism
	add := func(at time.Duration, node, text string, i importance, isWrong bool) {
		e := event{at: at, text: node + " " + text, nodes: []string{node}, importance: i, isWrong: isWrong}
		events = append(events, e)
	}
	if tail, has := c.TailOf(w.tailOwner(m), w.Op.Call); has {
		events = append(events, tailEvent(tail))
	}
	name := w.Name()
	if _, waits := w.Rival(); waits || !w.IsAcknowledged() {
		at, verb := w.Op.Call, "receives "
		if stores := w.Stores(w.Shown.Return); len(stores) > 0 && stores[0].Node == w.Leader {
			at, verb = stores[0].At, "stores "
		}
		if c.StopAt(w.Leader, at) == nil {
			add(at, w.Leader, verb+name+histories.InTerm(" in term %d", w.Term), essential, false)
			name = "the write"
		}
	}
	hasIt := w.IsOn(w.Missed.Node, w.Missed.Call) == follow.Yes
	isPremature := slices.Contains(wrongAnswers, m) && (m != evidence.OldEntryCounted || !hasIt) ||
		m == evidence.NotApplied && !w.c.IsMajorityAt(timeline.NodesOf(w.Stores(w.Shown.Return)), w.Shown.Return)
	showing := w.showing(name)
	events = append(events, c.answerEvent(w.Shown, showing, isPremature))
	if unsynced := w.unsyncedCopies(); m == evidence.Unsynced && len(unsynced) > 0 {
		e := &events[len(events)-1]
		e.text += ", before an fsync on " + lists.And(unsynced)
		e.nodes, e.isWrong = unsynced, true
	}
	if m == evidence.OverwrittenRequest { // the answer follows the message that deposes the node
		events[len(events)-1].seenAt = w.Shown.Return + timeline.PollDelay/2
	}
	for _, store := range w.Stores(w.Missed.Call) {
		if store.Node == w.Missed.Node && store.At > w.Shown.Return {
			add(store.At, store.Node, "stores the write", relevant, false)
		}
		if store.Node == f.Node && m == evidence.OldLeaderAccepted {
			add(store.At-1, store.Node, "accepts a write of the leader of an old term", essential, true)
		}
	}
	for _, loss := range w.Losses() {
		if loss.Crash == nil && m == evidence.EntryRemoved && loss.Node == w.Missed.Node {
			add(loss.At, loss.Node, "removes the write from its files", essential, true)
		}
	}
	missing := "answers a " + w.Missed.F + " without the write"
	if w.Effect.Kind == timeline.Removes {
		missing = "answers a " + w.Missed.F + " with the deleted value"
	}
	if hasIt {
		missing += ", although its files contain it"
	}
	return append(events, c.answerEvent(w.Missed, missing, true))
}

// answerEvent returns the event at which a client gets an answer, of which does is the predicate. A node that is
// stopped by then cannot be its subject. Either the answer was under way, or the client has gone on to another node
// without saying to which.
func (c *teller) answerEvent(op histories.Operation, does string, isWrong bool) event {
	e := event{at: op.Return, importance: essential, isWrong: isWrong}
	switch stop := c.StopAt(op.Node, op.Return); {
	case stop == nil:
		e.text = checkers.NodeOf(op) + " " + does
		e.nodes = []string{op.Node}
	case stop.IsActive(op.Call):
		e.text = "Another node than " + op.Node + " " + does
	default:
		e.text = "A reply to a request that was sent before " + op.Node + " stopped arrives, and " + does
	}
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

// tailOwner returns the node whose uncommitted entries matter to a mechanism; "" if there is none.
func (w *write) tailOwner(m evidence.Mechanism) string {
	switch m {
	case evidence.StaleMatchIndex:
		return w.Leader
	case evidence.NotApplied, evidence.OldEntryCounted:
		return w.Missed.Node
	case evidence.OutdatedLeader:
		successor, _ := w.Successor()
		return successor.Node
	}
	return ""
}

// showing describes the answer that showed the write, and who had stored it by then.
func (w *write) showing(name string) string {
	text := "shows " + name + " to a read"
	if w.Effect.Kind != timeline.Removes {
		text = "returns " + name + " to a read"
	}
	if w.IsAcknowledged() {
		text = "acknowledges " + name
	}
	holders := timeline.NodesOf(w.Stores(w.Shown.Return))
	switch {
	case !w.IsFollowed:
		return text
	case len(holders) == 0:
		return text + ", which no node has stored"
	case len(holders) == len(w.c.Nodes):
		return text + ", which all nodes have stored"
	case w.c.IsMajorityAt(holders, w.Shown.Return):
		return text + ", which " + lists.And(holders) + " have stored"
	}
	return text + ", which is stored only on " + lists.And(holders)
}

// ending returns the last events of a failure that is not about one write. A run without a script has them only for a
// stall, two leaders, different states, a failure of a known node, or one with shared events, because nothing selects
// the faults that matter to another one.
func (c *teller) ending(f Failure) []event {
	last := event{at: min(f.At, c.End()), text: f.Title, importance: essential, isWrong: true}
	if f.Node != "" {
		last.nodes = []string{f.Node}
	}
	switch found := f.Finding; {
	case found.Conflict != nil && f.Denied.Node != "":
		return c.denial(f, *found.Conflict)
	case found.LastStep != "":
		last.at = min(found.To, c.End())
		last.text = found.LastStep
		if found.Stall == nil {
			return []event{last}
		}
		last.nodes = found.Stall.Nodes
		return append(c.tails(last.nodes, found.From), last)
	case found.Difference != nil:
		// Nothing shows when the states began to differ, so the story has the recent elections and faults.
		return append(c.tails(found.Nodes, last.at), last)
	case found.Leaders != nil:
		if leaders := c.LeadersOf(found.Leaders.Term); len(leaders) > 1 {
			return []event{electionEvent(leaders[0], essential), secondElection(leaders[1])}
		}
	}
	if _, isScript := c.Beginning(last.at); !isScript && len(f.Shared) == 0 && f.Node == "" {
		return nil
	}
	return []event{last}
}

// denial returns the events of a write that has failed and yet took effect.
func (c *teller) denial(f Failure, v checkers.Violation) []event {
	reader, _ := v.SubjectOperation()
	name := "the write of " + histories.Int(timeline.EffectOf(f.Denied).Value).String()
	returned := c.answerEvent(reader, "returns that value", f.Node == "")
	returned.at = v.At
	returned.nodes = nil
	return []event{c.answerEvent(f.Denied, "says that "+name+" has had no effect", f.Node != ""), returned}
}

// tails returns the events at which some nodes got uncommitted entries, which a leader must replace before it serves.
func (c *teller) tails(nodes []string, before time.Duration) (events []event) {
	for _, node := range nodes {
		if tail, has := c.TailOf(node, before); has {
			events = append(events, tailEvent(tail))
		}
	}
	return events
}

func tailEvent(t timeline.Tail) event {
	text := fmt.Sprintf("%s accepts %s%s that it cannot commit", t.Node, words.Plural(t.Writes, "write"),
		histories.InTerm(" in term %d", t.Term))
	return event{at: t.At, text: text, nodes: []string{t.Node}, importance: relevant}
}

func electionEvent(e timeline.Election, i importance) event {
	text := e.Node + " is elected" + histories.InTerm(" in term %d", e.Term)
	return event{at: e.At, text: text, nodes: []string{e.Node}, importance: i, isChange: true}
}

// secondElection returns the event of an election in a term that has had one before.
func secondElection(e timeline.Election) event {
	again := electionEvent(e, essential)
	again.isWrong = true
	if e.IsUnpolled {
		again.text = fmt.Sprintf("%s serves in term %d, which has a second leader now", e.Node, e.Term)
	} else {
		again.text += " too"
	}
	return again
}

// background returns the elections and the faults around some events, of which the last one is the failure. w may be
// nil.
func (c *teller) background(events []event, w *write, failure Failure) (more []event) {
	m := failure.Mechanism
	first := slices.MinFunc(events, func(a, b event) int { return int(a.at - b.at) }).at
	last := events[len(events)-1]
	since, _ := c.Beginning(min(first, failure.At))
	importanceAt := func(at time.Duration) importance {
		if at < first {
			return earlier
		}
		return between
	}
	for _, election := range c.ElectionsIn(since, last.at) {
		e := electionEvent(election, importanceAt(election.At))
		if w != nil {
			e = w.aboutElection(e, election, m)
		}
		if leaders := c.LeadersOf(election.Term); len(leaders) > 1 && slices.Contains(twoLeaders, m) {
			e = electionEvent(election, essential)
			if election != leaders[0] {
				e = secondElection(election)
			}
		}
		if !slices.ContainsFunc(events, func(told event) bool { return told.isChange && told.at == e.at }) {
			more = append(more, e)
		}
	}
	for i := range c.Faults {
		f := &c.Faults[i]
		if slices.ContainsFunc(events, func(told event) bool { return told.fault == f && told.at == f.TookEffect }) {
			continue
		}
		at, hasBegun := timeline.BeginningOf(f)
		e := event{at: at, text: c.describeFault(f), nodes: f.Nodes, isChange: true}
		e.importance = importanceAt(e.at)
		e.isCrash = c.Effects.Of(f.Kind).Process == histories.ProcessEnded
		if slices.ContainsFunc(f.Nodes, func(node string) bool { return slices.Contains(last.nodes, node) }) {
			e.importance++
		}
		if m == evidence.ForgottenVote && c.followsElection(f) {
			e.importance = relevant
		}
		if o := failure.Origin; o != nil && o.Fault == f && f.LosesPower {
			e.importance = essential
			since = min(since, e.at)
		}
		if w != nil {
			e = w.aboutFault(e, m)
		}
		if hasBegun && e.text != "" && since <= e.at && e.at <= last.at {
			more = slices.DeleteFunc(more, func(told event) bool { return told.text == e.text && told.importance < relevant })
			more = append(more, e)
		}
	}
	var failed []string
	if w == nil { // otherwise the path of the write needs the room
		failed = last.nodes
	}
	for _, e := range c.changesIn(since, failure.At, failed) {
		e.importance = importanceAt(e.at)
		if slices.Contains(last.nodes, e.nodes[0]) {
			e.importance++
		}
		if !slices.ContainsFunc(events, e.isSame) {
			more = append(slices.DeleteFunc(more, e.isSame), e)
		}
	}
	return more
}

var twoLeaders = []evidence.Mechanism{evidence.TwoLeaders, evidence.ForgottenVote}

// followsElection reports whether a fault is a crash soon after an election, when a vote still matters.
func (c *teller) followsElection(f *timeline.Fault) bool {
	return c.Effects.Of(f.Kind).Process == histories.ProcessEnded &&
		len(c.ElectionsIn(f.TookEffect-time.Second, f.TookEffect+timeline.PollDelay)) > 0
}

// aboutElection adds to the event of an election what it means for the write.
func (w *write) aboutElection(e event, election timeline.Election, m evidence.Mechanism) event {
	if election.At < w.Op.Call || election.Node == w.Leader && election.Term == w.Term {
		return e
	}
	if w.IsOn(election.Node, election.At) == follow.No {
		e.text += " without the write"
	}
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
	losses := lists.Filter(w.Losses(), func(loss timeline.Copy) bool { return loss.Crash != nil && loss.Crash.At == e.at })
	// Another fault, such as a partition, can begin at the moment of the crash.
	losses = lists.Filter(losses, func(loss timeline.Copy) bool { return slices.Contains(e.nodes, loss.Node) })
	if len(losses) == 0 || e.text == "" {
		return e
	}
	e.text += ", and the write disappears from " + lists.And(timeline.NodesOf(losses))
	e.seenAt = losses[len(losses)-1].At
	e.importance = relevant
	if m == evidence.Unsynced || m == evidence.UnsyncedSnapshot || m == evidence.LostAtRestart {
		e.importance = essential
		e.isWrong = m != evidence.Unsynced || len(w.unsyncedCopies()) == 0 // else the acknowledgement was
	}
	return e
}

// describeFault returns the sentence of a fault. It is "" for one of the links, which every step shows anyway, and for
// a change of the members, which has events of its own.
func (c *teller) describeFault(f *timeline.Fault) string {
	nodes := lists.And(f.Nodes)
	switch effect := c.Effects.Of(f.Kind); {
	case effect.Links || len(f.Cut) > 0 || len(f.Nodes) == 0 || f.ChangesMembers():
		return ""
	case f.LosesPower:
		return "The power of " + nodes + " fails"
	case effect.Process == histories.ProcessPaused:
		return "A pause stops " + nodes
	case f.Tears():
		return "A write of " + nodes + " is torn"
	case f.SlowsDisk():
		return "The disk of " + nodes + " becomes slow"
	}
	if format, has := faultSentences[f.Kind]; has {
		return fmt.Sprintf(format, nodes)
	}
	return "The " + f.Name + " fault begins on " + nodes
}

// faultSentences has the faults that Raft or its operators have words for.
var faultSentences = map[string]string{
	"kill":            "A crash ends %s",
	"kill-at":         "A crash ends %s in the middle of its writes",
	"term":            "An orderly shutdown ends %s",
	"crash-loop":      "A crash loop begins on %s",
	"rolling-restart": "A rolling restart of %s begins",
	"upgrade":         "A rolling upgrade of %s begins",
	"amnesia":         "A crash ends %s, and its disk is erased",
	"late-start":      "The first start of %s is postponed",
	"dns":             "The names of the other nodes do not resolve on %s",
	"clock":           "The clock of %s is changed",
	"host-clock":      "The clock of %s is changed",
	"disk":            "The disk of %s returns errors",
	"file":            "The files of %s are changed",
	"transfer":        "A transfer of the leadership to %s begins",
	"maintain":        "The maintenance of %s begins",
}
