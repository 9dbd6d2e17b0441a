package checkers

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// ExitFindings returns the exits of a run. served is whether the cluster counts as ready before the first operation.
func ExitFindings(run *Run, served bool) (exits []Finding) {
	for i := range run.History {
		e := &run.History[i]
		if e.Process >= 0 || e.Fault != nil { // A fault comes first only if the start itself is tested.
			served = true
		}
		if IsExit(e) {
			f := ProcessEnd{Node: e.Node, Time: e.Time, Text: e.Error, Exit: e.Exit}.finding()
			f.Position = i
			f.Stop.Output = outputOf(e)
			f.Stop.InSetup = !served
			exits = append(exits, f)
		}
	}
	return exits
}

func (end ProcessEnd) finding() Finding {
	symptom := Symptom{
		Name: "Unexpected exit", RunKind: known.Crash, Seen: end.Time, LastStep: end.Node + " has exited", Exit: &end,
	}
	return Finding{
		Class: ClassCrash, Nodes: []string{end.Node}, From: end.Time, To: end.Time, Kind: known.Crash, Text: end.Text,
		Symptom: symptom.on(end.Node),
		Stop:    &Stop{Exit: end.Exit, KnownText: cmp.Or(ExitText(end.Exit), "\n"+end.Text)},
	}
}

// findings returns the exits that have no excuse.
func (e *ExitsEvidence) findings(*Run) []Finding {
	return lists.Map(lists.Filter(e.Ends, func(end ProcessEnd) bool { return end.Excused == "" }), ProcessEnd.finding)
}

// outputOf returns the last lines of a process. A simulated library has only the error or the panic that ended it.
func outputOf(e *histories.Event) []string {
	if e.Exit != nil {
		return e.Exit.Tail
	}
	return strings.Split(e.Error[max(0, strings.Index(e.Error, "panic: ")):], "\n")
}

// IsExit reports whether an event records the exit of a process.
func IsExit(e *histories.Event) bool {
	return e.Process == histories.Observer && e.F == histories.Exited
}

// ExitText returns the text by which an exit is recognized as a known finding: its status, and its output from the line
// that gives the reason. Earlier lines are left out, because they may be about something that the process has survived.
// If no line reads like a reason, any of them may be it.
func ExitText(exit *histories.Exit) string {
	if exit == nil {
		return ""
	}
	return strings.Join(append([]string{exit.String()}, crashes.FromReason(exit.Tail)...), "\n")
}

// Finding returns the kind and the text by which a line is recognized as a known finding.
func (l *LogLine) Finding() (kind, text string) {
	return strings.ReplaceAll(l.Kind, " ", "-"), strings.Join(Lines(l), "\n")
}

// Lines returns the line together with those that follow it.
func Lines(l *LogLine) []string { return append([]string{l.Text}, l.After...) }

// FindingOfLine returns the finding of a line, which follows the line previous, without a time.
func FindingOfLine(run *Run, line *LogLine, previous string) Finding {
	kind, text := line.Finding()
	f := Finding{
		Class: ClassCrash, Nodes: []string{line.Node}, To: run.End(), Kind: kind, Text: line.summary(),
		Stop:    &Stop{Output: append([]string{previous}, Lines(line)...), Line: line, KnownText: text},
		Symptom: Symptom{Name: words.Capitalized(line.Kind), RunKind: kind, Line: line}.on(line.Node)}
	if !known.IsCrash(kind) { // No fault explains a data race.
		f.Class = ClassSafety
		f.Damage = noDamage
	}
	return f
}

// findings returns the lines that have no excuse.
func (e *LogsEvidence) findings(run *Run) []Finding {
	lines := lists.Filter(e.Found, func(line LogLine) bool { return line.Excused == "" })
	return lists.Map(lines, func(line LogLine) Finding { return FindingOfLine(run, &line, "") })
}

// LogsEvidence has the forbidden lines in the nodes' logs.
type LogsEvidence struct {
	// Nodes has the nodes whose logs were read.
	Nodes []string  `json:"nodes"`
	Lines int       `json:"lines"`
	Found []LogLine `json:"found,omitempty"`
	// More counts the forbidden lines that are not listed.
	More int `json:"more,omitempty"`
}

// LogLine is a forbidden line.
type LogLine struct {
	Node string `json:"node"`
	// Number counts from 1. It is 0 if the line is from the exit of the process, and not from its log.
	Number int    `json:"number"`
	Text   string `json:"text"`
	Kind   string `json:"kind"`
	// After has the lines that follow.
	After []string `json:"after,omitempty"`
	// Excused is why a correct system may print it.
	Excused string `json:"excused,omitempty"`
	// Ended is the exit status if the process exited before the cluster was ready.
	Ended string `json:"ended,omitempty"`
	// Known is set if it is excused as a known finding, unless an exit has that mark for the same crash.
	Known bool `json:"known,omitempty"`
	// Undecided is set if the run does not show whether Excused applies.
	Undecided bool `json:"undecided,omitempty"`
}

func (l *LogLine) summary() string {
	text := crashes.Headline(Lines(l))
	switch {
	case l.Ended == "":
		return fmt.Sprintf("log of %s, line %d: %s", l.Node, l.Number, text)
	case text == "":
		return fmt.Sprintf("%s exited before the cluster was ready (%s), without output", l.Node, l.Ended)
	}
	return fmt.Sprintf("%s exited before the cluster was ready (%s): %s", l.Node, l.Ended, text)
}

// Stop is what is known of a crash, which is an exit or a line of a log with which a process ends.
type Stop struct {
	Output      []string        // Output has the last lines of the process, or the lines around Line.
	Exit        *histories.Exit // Exit is nil for a line, and for an exit without a status.
	Line        *LogLine        // Line is nil for an exit.
	KnownText   string          // KnownText is the result of [Finding.KnownText].
	InSetup     bool            // InSetup is true if the process exited before the cluster was ready.
	RepeatsExit bool            // RepeatsExit is true for the line of an exit that is a known finding, which counts once.
	Ignored     bool            // Ignored is true for a line that --log-ignore matches.
	Untimed     bool            // Untimed is true if the crash may have happened at any time.
}

// Cause returns why the process has stopped, according to its output.
func (s *Stop) Cause() crashes.Cause {
	if s.Line != nil && crashes.Report(s.Line.Kind).IsSurvivable() { // The lines around it may be about anything.
		return crashes.Cause{Kind: crashes.ProgramError, IsCertain: true}
	}
	if s.Exit == nil {
		return crashes.Read(s.Output, "")
	}
	return crashes.Read(s.Output, s.Exit.Signal)
}
