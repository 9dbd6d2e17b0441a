package reports

import (
	"cmp"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/reports/pictures"
)

const (
	incidentsDrawn = 5000 // on the time axis
	maxLanes       = 25
	clockMoved     = 10 * time.Millisecond // above the error of a poll
	maxClocks      = 12                    // lines that can still be distinguished
)

// timeAxis is the section with the time axis: as data for the page's script, as a picture where no script runs, and as
// tables.
type timeAxis struct {
	*pictures.Timeline
	Picture    template.HTML
	Script     packedScene
	Tables     []tableView
	Violations []incident

	// What has no place on the axis.
	Unmatched      int // operations of proofs that the history does not have
	Timeless       int // violations without a known time
	TimelessErrors int // errors in logs, likewise
}

// packedScene is what the page's script reads.
type packedScene struct {
	Packed string `json:"packed"` // see pack
}

// timelineOf returns nil for a run without a history.
func timelineOf(r *Run, operations []histories.Operation, faults []faultView, files *nodeFiles) (*timeAxis, error) {
	if len(r.History) == 0 {
		return nil, nil
	}
	t := gather(r, operations, faults)
	svg, err := pictures.Inline(t.Timeline)
	if err != nil {
		return nil, err
	}
	t.Picture = template.HTML(svg) // the picture's writer escapes its texts
	focus := r.end()
	if len(t.Violations) > 0 {
		focus = t.Violations[0].At
	}
	if t.Script.Packed, err = pack(&detail{
		Timeline: t.Timeline, operations: operations, incidents: t.Violations, logs: files.logsOf(focus),
	}); err != nil {
		return nil, err
	}
	return t, nil
}

// limited returns the first elements of a list, and how many others there are.
func limited[E any](list []E, most int) (first []E, more int) {
	first = list[:min(len(list), most)]
	return first, len(list) - len(first)
}

// Pictures draws the pictures of a run, for mails and tickets. A run without a history has none.
func Pictures(r *Run) ([]pictures.File, error) {
	r = r.masked()
	if len(r.History) == 0 {
		return nil, nil
	}
	return pictures.Draw(gather(r, histories.Operations(r.History), r.shownFaults()).Timeline)
}

func gather(r *Run, operations []histories.Operation, faults []faultView) *timeAxis {
	claims := claimsOf(r)
	failed := r.shownGroup(r.deciding())
	groups := groupsOf(r, failed)
	title, shown, history := "", "", r.History // of the lanes of the nodes
	if len(groups) > 0 && len(groups[0].tenures) > 0 {
		lanes := ", and the leader of each Raft group"
		if len(groups) > groupsDrawn {
			lanes = fmt.Sprintf(", and the leaders of %d of %s", groupsDrawn, plural(len(groups), "Raft group"))
		}
		title = "Nodes" + lanes
		if histories.GroupName(groups[0].name) == histories.GroupName(failed) {
			shown, history = groups[0].name, groupHistory(groups[0].name, r.History)
			title = safeLine("Nodes"+ofGroup(shown)+lanes, 100)
		}
	}
	stays := staysOf(history, r.end(), faults, r.Faults, claims[shown])
	signs, timelessErrors := signsOf(r)
	incidents, timeless := incidentsOf(r, claims)
	t := &timeAxis{Violations: incidents, Timeless: timeless, TimelessErrors: timelessErrors}
	begin, end := axisOf(r.History, operations, incidents)
	t.Timeline = &pictures.Timeline{
		Title:    safeLine(fmt.Sprintf("%s: %s, seed %d", strings.ToUpper(r.Verdict), cmp.Or(r.System, r.Name), r.Seed), 200),
		Headline: safeLine(r.heading(), 400), Invalid: r.Verdict == string(checkers.Invalid),
		Begin: pictures.Micros(begin), End: pictures.Micros(end), Zero: r.zero(), LanesTitle: title,
		Clocks: movedClocks(checkers.Find[*checkers.ClocksEvidence](r.Results...)),
	}
	t.Operations, t.Unmatched = drawnOperations(r, operations)
	t.Latency = pictures.ScaleOf(t.Operations)
	for i := range faults {
		t.Faults = append(t.Faults, faults[i].drawn(r.end()))
	}
	t.Arrange()
	t.lanes(r.Nodes, stays, signs)
	t.groupLanes(groups, claims)
	for _, list := range [][]incident{incidents, turnsOf(r.Results, operations)} {
		for _, m := range list[:min(len(list), incidentsDrawn)] {
			t.Incidents = append(t.Incidents, pictures.Incident{
				At: pictures.Micros(m.At), Violates: m.Violates, Text: safeLine(m.Text, 200),
			})
		}
	}
	t.Tables = tablesOf(t, stays, signs)
	return t
}

// end returns the time of the last event.
func (r *Run) end() time.Duration {
	if len(r.History) == 0 {
		return 0
	}
	return r.History[len(r.History)-1].Time
}

// axisOf begins where the clients began, since what came before is the cluster's start, unless
// something was violated then.
func axisOf(
	events []histories.Event, operations []histories.Operation, incidents []incident,
) (begin, end time.Duration) {
	end = events[len(events)-1].Time
	if len(operations) > 0 && operations[0].Call < end {
		begin = operations[0].Call
	}
	if len(incidents) > 0 {
		begin = min(begin, incidents[0].At)
	}
	return begin, max(end, begin+time.Millisecond)
}

// drawnOperations returns the operations as they are drawn, and how many of the proofs' are not among them.
func drawnOperations(r *Run, operations []histories.Operation) (drawn []pictures.Operation, unmatched int) {
	proof := make(map[int]bool) // by the index of their invoke
	for _, v := range checkers.Conflicts(r.Results...) {
		for _, op := range v.Core {
			proof[op.Invoked] = true
		}
	}
	drawn = make([]pictures.Operation, len(operations))
	for i := range operations {
		op := &operations[i]
		drawn[i] = pictures.Operation{
			Call: op.Call, Took: waited(op, r.History), Outcome: kindOf(op.Type), Proof: proof[op.Invoked],
		}
		delete(proof, op.Invoked)
	}
	return drawn, len(proof)
}

func kindOf(t histories.Type) pictures.Kind {
	switch t {
	case histories.OK:
		return pictures.OK
	case histories.Fail:
		return pictures.Fail
	default:
		return pictures.Info
	}
}

// waited returns how long a client waited for an operation: its latency, or the time until the client gave up. It is
// negative where the recording ended before either.
func waited(op *histories.Operation, events []histories.Event) time.Duration {
	switch {
	case op.Return != histories.Forever:
		return op.Return - op.Call
	case op.Returned >= 0 && op.Returned < len(events):
		return max(0, events[op.Returned].Time-op.Call)
	default:
		return -1
	}
}

// drawn returns the fault as it is drawn.
func (f *faultView) drawn(end time.Duration) pictures.Fault {
	at := func(known bool, at time.Duration) pictures.Micros {
		if !known {
			return pictures.Never
		}
		return pictures.Micros(at)
	}
	d := pictures.Fault{
		Name: safeLine(f.Label(), 40), Text: safeLine(f.title(), 1000), Nodes: f.Nodes, Inject: pictures.Micros(f.Inject),
		Landed: at(f.HasEffect, f.TookEffect), Heal: at(f.HasHeal, f.Heal), Healed: at(f.HasEnded, f.Healed),
		Over: pictures.Micros(f.End(end)),
	}
	if !f.HasEffect && !f.HasEnded {
		d.Over = d.Inject
	}
	return d
}

// lanes adds the nodes with their states and signs: the run's nodes, then others that were observed.
func (t *timeAxis) lanes(nodes []string, stays []stay, signs []laneSign) {
	lane := make(map[string]int)
	add := func(node string) {
		if _, known := lane[node]; !known && len(lane) < maxLanes {
			lane[node] = len(lane)
			t.Nodes = append(t.Nodes, safeLine(node, 40))
		}
	}
	others := make(map[string]bool)
	for i := range stays {
		others[stays[i].Node] = true
	}
	for _, node := range slices.Concat(nodes, slices.Sorted(maps.Keys(others))) {
		add(node)
	}
	for i := range stays {
		s := &stays[i]
		if node, drawn := lane[s.Node]; drawn {
			t.Stays = append(t.Stays, pictures.Stay{
				Node: node, From: pictures.Micros(s.From), To: pictures.Micros(s.To), State: s.state, Text: safeLine(s.Text(), 300),
				Names: s.names(),
			})
		}
	}
	for _, sign := range signs {
		if node, drawn := lane[sign.Node]; drawn {
			t.Signs = append(t.Signs, pictures.Sign{
				Node: node, At: pictures.Micros(sign.At), Exited: sign.Exited, Text: safeLine(sign.Text, 400),
			})
		}
	}
}

// movedClocks returns the clocks that were off, those that were furthest off first.
func movedClocks(e *checkers.ClocksEvidence) []pictures.Clock {
	if e == nil {
		return nil
	}
	var clocks []pictures.Clock
	reach := make(map[string]time.Duration)
	for _, node := range slices.Sorted(maps.Keys(e.Nodes)) {
		clock := pictures.Clock{Node: safeLine(node, 12)}
		points := e.Nodes[node]
		for _, p := range points {
			clock.Points = append(clock.Points, [2]pictures.Micros{pictures.Micros(p.Time), pictures.Micros(p.Offset)})
			reach[clock.Node] = max(reach[clock.Node], (p.Offset-points[0].Offset).Abs()-p.Within-points[0].Within,
				p.Offset.Abs()-p.Within)
		}
		if reach[clock.Node] > clockMoved {
			clocks = append(clocks, clock)
		}
	}
	slices.SortStableFunc(clocks, func(a, b pictures.Clock) int { return cmp.Compare(reach[b.Node], reach[a.Node]) })
	return clocks[:min(len(clocks), maxClocks)]
}
