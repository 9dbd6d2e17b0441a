package truth

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/judge/causes"
	"github.com/capsize-raft/capsize/internal/judge/story"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// audit compares the statements of many reports with the facts of their runs.
type audit struct {
	runs, failed int
	// checked counts the statements of each kind, and wrong has the false ones.
	checked map[string]int
	wrong   map[string][]string
	// hints says for each piece of advice, and for each bug that got it, whether it named the layer of that bug.
	hints map[string]map[string]bool
}

func newAudit() *audit {
	return &audit{
		checked: make(map[string]int), wrong: make(map[string][]string), hints: make(map[string]map[string]bool),
	}
}

// reading is the audit of one report.
type reading struct {
	*audit
	facts *facts
	view  view
	run   *reports.Run
	where string
}

// add checks the reports of a run in all views. bug and layer describe its mutant, and may be empty.
func (a *audit) add(ctx context.Context, whole *reports.Run, bug, layer string) error {
	if !isComparable(whole) {
		return nil
	}
	f, err := readFacts(ctx, whole)
	if err != nil {
		return err
	}
	a.runs++
	if whole.Verdict == string(checkers.Invalid) {
		a.failed++
	}
	for _, v := range views {
		r := &reading{a, f, v, v.of(ctx, whole), v.name + " of " + whole.Dir}
		if r.run.Verdict == string(checkers.Invalid) {
			r.failure()
			r.advice(bug, layer)
		}
		if v.hasTraces || v.hidesCandidates && bug != "" && r.run.Verdict == string(checkers.Invalid) {
			r.page()
		}
		r.supposedFailures()
		if v.hasTraces {
			r.summaries()
			r.repeatedVotes()
			r.scriptMoves()
			r.firstServices()
			r.scriptStoppedEarly(ctx)
		}
	}
	return nil
}

// isComparable reports whether a run has traces of one Raft group, whose times no fault has changed.
func isComparable(r *reports.Run) bool {
	return len(r.Traces) > 0 && !slices.ContainsFunc(r.History, func(e histories.Event) bool {
		return e.Status.EachGroup() != nil || e.Fault != nil && strings.HasSuffix(e.Fault.Name, "clock")
	})
}

func (r *reading) expect(holds bool, kind, text string) {
	r.checked[kind]++
	if !holds {
		r.wrong[kind] = append(r.wrong[kind], fmt.Sprintf("%s\n\t\tin the view %s", text, r.where))
	}
}

// text checks each claim in a text, whose own time is at.
func (r *reading) text(text string, at time.Duration) {
	text = quotation.ReplaceAllString(text, `""`)
	r.recovery(text)
	r.withoutRecord(text)
	for _, c := range claims {
		r.check(c, text, at)
	}
}

// check checks each occurrence of one claim.
func (r *reading) check(c claim, text string, at time.Duration) {
	for _, s := range c.read(text, at) {
		if r.facts.knows(s) {
			r.expect(c.holds(r.facts, s), c.kind, fmt.Sprintf("at %s: %s", checkers.Clock(at), s.words))
		}
	}
}

// quotation matches the words of a node, for which a report does not answer.
var quotation = regexp.MustCompile(`"[^"]*"`)

// knows reports whether the traces cover the time of a statement. A stall can outlast their last event.
func (f *facts) knows(s said) bool { return s.from <= f.until }

// failure checks the report of an invalid run.
func (r *reading) failure() {
	cause := r.run.Cause()
	finding := evidence.FirstFinding(&checkers.Run{
		Started: r.run.Started, Nodes: r.run.Nodes, History: r.run.History, Faults: r.run.Faults,
	}, evidence.Deciding(r.run.Verdict, r.run.Results))
	at := cause.At
	if at == histories.Forever || finding.Stall != nil {
		at = r.facts.until
	}
	if finding.Conflict != nil && strings.Contains(cause.Text, "last status") {
		at = max(at, finding.Conflict.At)
	}
	r.expect(cause.Text == "" || cause.Citation() != "", "record of a statement", cause.Text)
	r.citedFiles(cause.Citation())
	for _, v := range checkers.Conflicts(r.run.Results...) {
		r.laterReads(v)
	}
	r.text(r.run.Title, at)
	r.text(r.run.Headline, at)
	r.text(cause.Text, at)
	var summary strings.Builder
	_ = reports.WriteSummary(&summary, r.run) // A builder cannot fail.
	for line := range strings.Lines(summary.String()) {
		if strings.HasPrefix(line, "From ") {
			r.text(line, at)
		}
	}
	if r.view.hasTraces && strings.Contains(summary.String(), "the cluster did not recover") {
		r.expect(!r.hasRecovered(), "recovery", "the cluster did not recover")
	}
	failure := story.Failure{
		Finding: finding, Title: r.run.Title, Mechanism: cause.Mechanism, At: cause.Began, Node: cause.Node,
		Origin: cause.Origin, Shared: r.run.Shared,
	}
	if finding.Conflict != nil && cause.Mechanism == evidence.DeniedWrite {
		failure.Denied, _ = causes.HiddenWrite(*finding.Conflict, r.run.History)
	}
	r.story(failure)
}

// hasRecovered reports whether the checks of liveness and of writes after healing have passed.
func (r *reading) hasRecovered() bool {
	return !slices.ContainsFunc(r.run.Results, func(result checkers.Result) bool {
		return (result.Checker == "liveness" || result.Checker == "writes-after-healing") && result.Verdict != checkers.Valid
	})
}

// supposedFailures checks the stories that a run would get if one of its nodes had failed. So valid runs count too.
func (r *reading) supposedFailures() {
	const count = 8
	for i := range count {
		node := r.run.Nodes[i%len(r.run.Nodes)]
		at := r.facts.until * time.Duration(i+1) / count
		r.story(story.Failure{Title: "Supposed failure on " + node, Node: node, At: at})
	}
}

// scriptMoves checks the sentences from which the story and the evidence of a rule are made.
func (r *reading) scriptMoves() {
	for _, attempt := range evidence.Attempts(r.run.History) {
		for _, move := range attempt.Moves {
			r.text(move.Text, move.At)
		}
	}
}

// scriptStoppedEarly checks what is said about a script whose run ends just after it has confirmed its situation.
func (r *reading) scriptStoppedEarly(ctx context.Context) {
	at := slices.IndexFunc(r.run.History, func(e histories.Event) bool {
		return e.F == evidence.ScriptEvent && e.Key == evidence.ScriptConfirmed
	})
	if at >= 0 {
		stopped := &checkers.Run{Nodes: r.run.Nodes, History: r.run.History[:at+1]}
		summary := rules.Checker{Script: new(schedule.Script)}.Check(ctx, stopped).Summary
		r.expect(!strings.Contains(summary, "not reach its situation"), "situation of a script", summary)
	}
}

var answerStep = regexp.MustCompile(`(n\d+) (acknowledges|answers|returns|shows|says that)`)

func (r *reading) story(failure story.Failure) {
	steps := story.Tell(timeline.New(r.run.History, r.run.Nodes, r.run.Faults, r.run.Keys), failure).Steps
	for _, step := range steps {
		r.text(step.Text, step.At)
		r.expect(step.Citation != "", "record of a statement", step.Text)
		r.citedFiles(step.Citation)
		if step.At <= r.facts.until {
			r.panel(step)
		}
		r.links(step)
	}
	if failure.Node != "" && strings.Contains(failure.Title, failure.Node) {
		r.restarts(failure, steps)
		r.installations(failure, steps)
	}
}

// links checks that a picture draws no cut link as open, and no open link as cut.
func (r *reading) links(step story.Step) {
	if r.facts.hasProbedLinks(step.At) {
		return
	}
	drawn := lists.Filter(step.Cut, func(link string) bool { return !strings.Contains(link, "client") })
	isDrawn := func(cut []string) bool {
		isCut := func(link string) bool { return slices.Contains(cut, link) }
		isMarked := func(link string) bool { return slices.Contains(drawn, link) || slices.Contains(step.Unsure, link) }
		return lists.All(drawn, isCut) && lists.All(cut, isMarked)
	}
	r.expect(slices.ContainsFunc(r.facts.cutsIn(step.At, step.At), isDrawn), "links in a panel", step.Text)
	if match := answerStep.FindStringSubmatch(step.Text); match != nil && r.view.hasExactLinks {
		cuts := r.facts.cutsAtAnswers(match[1], step.At)
		r.expect(len(cuts) == 0 || slices.ContainsFunc(cuts, isDrawn), "order of equal times", step.Text)
	}
}

// panel checks the roles in a picture. Its key says that they are from the last poll, so they may be that late.
func (r *reading) panel(step story.Step) {
	const pollInterval = 150 * time.Millisecond
	for _, n := range step.Nodes {
		text := fmt.Sprintf("at %s the panel has %s as %s in term %d", checkers.Clock(step.At), n.Name, n.Role, n.Term)
		if n.Role != "" && n.Role != "down" && n.Role != "paused" && r.view.isFresh {
			r.expect(!r.facts.isGone(n.Name, step.At), "role after an exit", text)
		}
		if r.view.isFresh && r.facts.campaigns(n.Name, step.At) {
			r.expect(n.Role != "follower", "candidate in a panel", text)
		}
		isLaterPoll := func(e histories.Event) bool { return e.Node == n.Name && isPoll(&e) && e.Time > step.At }
		switch n.Role {
		case "leader":
			r.expect(r.facts.wasElected(n.Name, n.Term, beforeRun, step.At), "role in a panel", text)
			isLaterFault := func(e histories.Event) bool { // which may be why the poll fails
				return e.Fault != nil && slices.Contains(e.Fault.Nodes, n.Name) && step.At <= e.Time && e.Time <= step.At+reaction
			}
			isRecorded := slices.ContainsFunc(r.run.History, isLaterPoll) && !slices.ContainsFunc(r.run.History, isLaterFault)
			if r.view.hasHangingPolls && isRecorded {
				leads := r.facts.leads(n.Name, n.Term, step.At) || r.facts.leads(n.Name, n.Term, step.At-pollInterval)
				r.expect(leads, "role during a poll", text)
			}
		case "follower", "not leading":
			if r.view.isFresh && slices.ContainsFunc(r.facts.history, isLaterPoll) { // The polls end before the run does.
				isLeader := r.facts.wasElected(n.Name, 0, step.At-reaction, step.At-pollInterval)
				r.expect(!isLeader || !r.facts.commitsAsLeader(n.Name, step.At), "role in a panel", text)
			}
		}
	}
}

var restartWords = regexp.MustCompile(`restart|starts for|started late|upgraded`)

// restarts checks that a story has every restart that the nemesis has given the node in its title.
func (r *reading) restarts(failure story.Failure, steps []story.Step) {
	for _, e := range r.facts.history {
		isRestart := e.Fault != nil && e.Fault.Phase == histories.Heal && slices.Contains(e.Fault.Nodes, failure.Node) &&
			(e.Fault.Name == "kill" || e.Fault.Name == "power-failure")
		if !isRestart || e.Time >= failure.At || !r.facts.has(failure.Node, invariants.Boot, e.Time, e.Time+10*rounding) {
			continue
		}
		if slices.ContainsFunc(r.facts.history, func(next histories.Event) bool {
			return next.Time == e.Time && next.Index > e.Index && next.Fault != nil && next.Fault.Phase == histories.Inject &&
				slices.Contains(next.Fault.Nodes, failure.Node)
		}) {
			continue // The next fault may have kept the node down, so the start may be a later one.
		}
		isTold := slices.ContainsFunc(steps, func(s story.Step) bool {
			hasTime := s.At == e.Time || strings.Contains(s.Text, checkers.Clock(e.Time))
			return hasTime && restartWords.MatchString(s.Text) && strings.Contains(s.Text, failure.Node)
		})
		r.expect(isTold, "omitted restart", fmt.Sprintf("%s: no restart at %s", failure.Title, checkers.Clock(e.Time)))
	}
}

// installations checks that a story mentions a snapshot if the node in its title has installed one, and has logged
// that.
func (r *reading) installations(failure story.Failure, steps []story.Step) {
	isLogged := func(e *histories.Event) bool {
		return e.Node == failure.Node && e.Error != "" && e.Time < failure.At-reaction &&
			r.facts.has(e.Node, invariants.SnapInstall, e.Since-reaction, e.Time+reaction)
	}
	logged := evidence.Observations(r.run.History, evidence.SnapshotEvent, string(loglines.Installs))
	if r.view.isFresh && slices.ContainsFunc(logged, isLogged) {
		isTold := func(s story.Step) bool {
			return strings.Contains(s.Text, failure.Node+" logs") || strings.Contains(s.Text, failure.Node+" logged")
		}
		r.expect(slices.ContainsFunc(steps, isTold), "omitted snapshot", failure.Title)
	}
}

// advice notes whether the likely cause names the layer of a mutant. Several runs of one bug count once.
func (r *reading) advice(bug, layer string) {
	cause := r.run.Cause()
	if layer == "" || cause.Place.Layers[0] == "" || !r.view.isFresh {
		return
	}
	_, hint, _ := strings.Cut(cause.Advice(), "Look at ")
	if _, general, hasPlace := strings.Cut(hint, `", and at `); hasPlace {
		hint = general
	}
	if r.hints[hint] == nil {
		r.hints[hint] = make(map[string]bool)
	}
	r.hints[hint][bug] = slices.Contains(cause.Place.Layers[:], layer)
}

// report fails the test for each kind of false statement, and for each hint that is wrong more than once in ten.
func (a *audit) report(t *testing.T) {
	t.Helper()
	const examples = 6
	t.Logf("%d runs, of which %d have failed, in %d views", a.runs, a.failed, len(views))
	for _, kind := range slices.Sorted(maps.Keys(a.checked)) {
		wrong := a.wrong[kind]
		t.Logf("%-22s %6d checked, %5d false", kind, a.checked[kind], len(wrong))
		for i := range min(len(wrong), examples) {
			t.Errorf("\t%s", wrong[i*len(wrong)/min(len(wrong), examples)])
		}
	}
	for _, hint := range slices.Sorted(maps.Keys(a.hints)) {
		bugs := a.hints[hint]
		misled := lists.Filter(slices.Sorted(maps.Keys(bugs)), func(bug string) bool { return !bugs[bug] })
		t.Logf("wrong for %d of %d bugs: %s %s", len(misled), len(bugs), hint, misled)
		if len(misled) > 1 && 10*len(misled) > len(bugs) {
			t.Errorf("this hint is wrong more than once in ten: %s", hint)
		}
	}
}
