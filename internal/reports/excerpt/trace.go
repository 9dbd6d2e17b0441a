package excerpt

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// Step is an event of a Raft trace.
type Step struct {
	Line
	Event invariants.Event // members by their names
	Text  string           // in words
}

// stepOf reads a line of a trace.
func stepOf(line Line) (Step, bool) {
	e, err := invariants.Decode([]byte(line.Text))
	if err != nil {
		var ok bool
		if e, ok = invariants.DecodeTLA([]byte(line.Text)); !ok {
			return Step{}, false
		}
	}
	e = e.Named(func(member string) string {
		name, id, _ := strings.Cut(member, "#")
		return cmp.Or(name, id)
	})
	if err != nil && e.Kind == invariants.Leader { // a line of etcd-raft does not name the voters
		return Step{line, e, fmt.Sprintf("becomes leader of term %d", e.Term)}, true
	}
	return Step{line, e, Describe(e)}, true
}

// Describe returns an event in a few words, without its node.
func Describe(e invariants.Event) string {
	switch e.Kind {
	case invariants.Boot:
		text := fmt.Sprintf("starts (start %d): term %d, vote for %s, log up to %d", e.Incarnation, e.Term,
			cmp.Or(e.Vote, "nobody"), e.Last)
		if e.SnapIndex > 0 {
			text += fmt.Sprintf(", snapshot at %d", e.SnapIndex)
		}
		return text
	case invariants.PreVoteSend:
		return fmt.Sprintf("grants %s a pre-vote for term %d", e.To, e.Term)
	case invariants.Term:
		return fmt.Sprintf("enters term %d", e.Term)
	case invariants.VotePersist:
		return fmt.Sprintf("persists its vote for %s in term %d", e.Candidate, e.Term)
	case invariants.Campaign:
		return fmt.Sprintf("requests votes in term %d", e.Term)
	case invariants.VoteSend:
		if e.Granted {
			return fmt.Sprintf("votes for %s in term %d", cmp.Or(e.To, e.Candidate), e.Term)
		}
		return fmt.Sprintf("rejects the vote for %s in term %d", cmp.Or(e.To, e.Candidate), e.Term)
	case invariants.Leader:
		return fmt.Sprintf("becomes leader of term %d, elected by %s", e.Term, cmp.Or(strings.Join(e.Voters, " "), "nobody"))
	case invariants.ConfUse:
		return fmt.Sprintf("uses the configuration %s", e.Conf)
	case invariants.StepDown:
		return fmt.Sprintf("steps down in term %d", e.Term)
	case invariants.Persist:
		if e.Vote == "" { // The node may have a vote that its trace reports in another event.
			return fmt.Sprintf("persisted: term %d, log up to %d", e.Term, e.UpTo)
		}
		return fmt.Sprintf("persisted: term %d, vote for %s, log up to %d", e.Term, e.Vote, e.UpTo)
	}
	return ofEntries(e, fmt.Sprint(about(e)))
}

// about returns the index of the entry that an event is about.
func about(e invariants.Event) uint64 {
	if e.Kind == invariants.ReadServe {
		return max(e.Index, e.Applied)
	}
	return max(e.Index, e.UpTo, e.From)
}

// ofEntries describes one or several events of a kind that concern entries of the log.
func ofEntries(e invariants.Event, entries string) string {
	switch e.Kind {
	case invariants.Append:
		return "appends " + entries + histories.InTerm(", term %d", e.Term)
	case invariants.ConfAppend:
		return "appends a configuration change, " + entries
	case invariants.Truncate:
		return "truncates its log from " + entries
	case invariants.Persist:
		return "log persisted up to " + entries
	case invariants.AckSend:
		return "acknowledges " + entries + " to " + e.To
	case invariants.Commit:
		return "commits " + entries + " as " + cmp.Or(e.Role, "a member") + histories.InTerm(", term %d", e.Term)
	case invariants.Apply:
		return "applies " + entries
	case invariants.ConfApply:
		return fmt.Sprintf("applies the configuration %s of %s", e.Conf, entries)
	case invariants.SnapTake:
		return "takes a snapshot at " + entries
	case invariants.SnapInstall:
		return "installs a snapshot at " + entries
	case invariants.Compact:
		return "compacts its log up to " + entries
	case invariants.Progress:
		return fmt.Sprintf("match index of %s: %d", e.Peer, e.Match)
	case invariants.ReadConfirm:
		return fmt.Sprintf("confirms to %s that it leads term %d", e.To, e.Term)
	case invariants.ReadStart:
		return "starts a read"
	case invariants.ReadIndex:
		return "read index " + entries
	case invariants.ReadServe:
		return "serves reads at " + entries
	default:
		return e.Kind.String()
	}
}

// routine are the kinds of events that each operation causes, in the order of a summary.
var routine = []invariants.Kind{
	invariants.Append, invariants.Persist, invariants.AckSend, invariants.Commit, invariants.Apply, invariants.ReadServe,
}

// omitted are the kinds that a summary omits.
var omitted = []invariants.Kind{
	invariants.Progress, invariants.ReadConfirm, invariants.ReadStart, invariants.ReadIndex, invariants.Other,
}

// Summarize shortens the lines of a trace: it describes each change of roles, terms, votes and members, and combines
// the events of operations between them, such as "appends 7–12; commits 6–11". It keeps lines that are not events.
func Summarize(lines []Line) []Line {
	return summarize(lines, wording{func(step Step) string { return step.Text }, ofEntries, omitted})
}

// wording has the words for one kind of trace.
type wording struct {
	describe  func(Step) string
	ofEntries func(e invariants.Event, entries string) string
	omitted   []invariants.Kind
}

func summarize(lines []Line, w wording) []Line {
	var list []Line
	var made *work
	flush := func() {
		if made != nil {
			list[made.place].Text, made = inGroup(made.group)+made.describe(w), nil
		}
	}
	elected := false
	for _, line := range lines {
		step, ok := stepOf(line)
		kind := step.Event.Kind
		switch {
		case ok && slices.Contains(w.omitted, kind):
		case ok && slices.Contains(routine, kind) && !(elected && kind == invariants.Persist): // which persists a vote
			if made == nil || made.group != step.Event.Group {
				flush()
				made = &work{place: len(list), group: step.Event.Group}
				list = append(list, line)
			}
			made.add(step.Event)
		default:
			flush()
			elected = ok && slices.Contains(elections, kind)
			if ok {
				line.Text = inGroup(step.Event.Group) + w.describe(step)
			}
			list = append(list, line)
		}
	}
	flush()
	return list
}

// inGroup returns the beginning of a line about one of several Raft groups.
func inGroup(group string) string {
	if group == "" {
		return ""
	}
	return "group " + group + ": "
}

// OfGroup omits the events of other Raft groups from the lines of a trace. With the group "" it omits none.
func OfGroup(lines []Line, group string) []Line {
	if group == "" {
		return lines
	}
	return lists.Filter(lines, func(line Line) bool {
		step, _ := stepOf(line)
		return step.isOf(group)
	})
}

// isOf reports whether the step can be of a group, or of another incarnation of it. "" stands for any group.
func (s Step) isOf(group string) bool {
	return group == "" || s.Event.Group == "" || histories.GroupName(s.Event.Group) == histories.GroupName(group)
}

// work combines the events of operations.
type work struct {
	place       int
	group       string
	first, last [invariants.ReadServe + 1]invariants.Event
}

func (w *work) add(e invariants.Event) {
	if w.first[e.Kind].Kind != e.Kind {
		w.first[e.Kind] = e
	}
	w.last[e.Kind] = e
}

func (w *work) describe(words wording) string {
	var parts []string
	for _, kind := range routine {
		first, last := w.first[kind], w.last[kind]
		if first.Kind != kind {
			continue
		}
		from, to := about(first), about(last)
		entries := fmt.Sprint(to)
		if from < to && kind != invariants.Persist {
			entries = fmt.Sprintf("%d–%d", from, to)
		}
		if kind == invariants.Append && first.Term != last.Term {
			last.Term = 0 // The entries have no common term.
		}
		parts = append(parts, words.ofEntries(last, entries))
	}
	return strings.Join(parts, "; ")
}

// Bounds of a search for causes.
const (
	causesRoom = 512 << 10 // bytes of a trace that are looked through
	maxCauses  = 6
)

// Led returns an event of the trace after the events of its node that led to it: those of the same election or the same
// entry, and the latest change of leadership. If the trace does not have the event, Led returns it alone.
func (f *File) Led(e invariants.Event) []Step {
	known := Step{At: time.Unix(0, e.Time).Sub(f.clock.Began), Timed: true, Event: e, Text: Describe(e)}
	steps := f.stepsUntil(known.At, e.Group)
	at := slices.IndexFunc(steps, func(s Step) bool { return Same(s.Event, e) })
	if at < 0 {
		return []Step{known}
	}
	led := []Step{steps[at]}
	for _, step := range slices.Backward(steps[:at]) {
		first := step.Event.Kind == invariants.Boot && step.Event.Incarnation == 1 // every node has it
		replaced := slices.ContainsFunc(led[1:], func(later Step) bool {
			return later.Event.Kind == step.Event.Kind && later.Event.Peer == step.Event.Peer &&
				slices.Contains(superseded, step.Event.Kind)
		})
		if !first && !replaced && leadsTo(step.Event, steps[at].Event) && len(led) <= maxCauses {
			led = append(led, step)
		}
	}
	slices.Reverse(led)
	return led
}

// superseded are the kinds of which only the last event explains a later one.
var superseded = []invariants.Kind{invariants.ConfApply, invariants.ConfUse, invariants.Progress, invariants.Boot}

// Same reports whether two events of a trace are one. A node that joins again counts its starts and events anew.
func Same(a, b invariants.Event) bool {
	return a.Seq == b.Seq && a.Incarnation == b.Incarnation && a.Time == b.Time && a.Group == b.Group
}

func (f *File) stepsUntil(at time.Duration, group string) (steps []Step) {
	for _, line := range f.Until(at, causesRoom) {
		if step, ok := stepOf(line); ok && step.Event.Group == group {
			steps = append(steps, step)
		}
	}
	return steps
}

// elections are the kinds of events that change the role of a node.
var elections = []invariants.Kind{
	invariants.Boot, invariants.Term, invariants.VotePersist, invariants.Campaign, invariants.VoteSend,
	invariants.Leader, invariants.StepDown,
}

// leadsTo reports whether an event explains a later one of the same node.
func leadsTo(cause, e invariants.Event) bool {
	isConf := cause.Kind == invariants.ConfApply || cause.Kind == invariants.ConfUse
	if isConf && (e.Kind == invariants.Campaign || e.Kind == invariants.ConfAppend) {
		return true
	}
	if cause.Kind == invariants.Progress && e.Kind == invariants.Commit {
		return cause.Term == e.Term && cause.Match >= e.Index
	}
	elected := slices.Contains(elections, cause.Kind)
	if slices.Contains(elections, e.Kind) {
		written := cause.Kind == invariants.Persist && cause.Vote == "" // a missing vote is often the cause
		return (elected || written && cause.Term == e.Term && e.Kind != invariants.Boot) &&
			(cause.Term == e.Term || cause.Kind == invariants.Boot)
	}
	return cause.Kind == invariants.Leader || cause.Kind == invariants.StepDown || cause.Kind == invariants.Boot ||
		cause.Kind == invariants.Truncate || cause.Kind == invariants.SnapInstall ||
		cause.Kind != invariants.Progress && cause.Kind != invariants.AckSend && about(cause) == about(e) && about(e) > 0
}
