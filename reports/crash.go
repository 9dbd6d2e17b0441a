package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/traceback"
)

// crash is what a node has printed when it crashed.
type crash struct {
	traceback.Traceback
	Node string
	Log  string // a link to its log; empty: none
	// Loss says which files had lost data in the power failure before the crash; empty: none had.
	Loss string
	stop *timeline.Fault // from which the node had not recovered; nil: it was running normally
	// quote is the line by which checkers and notes describe the crash.
	quote string
}

// crashOf returns the crash that a result is about; nil if there is none, or if its summary already has all the output.
func (r *Run) crashOf(result *checkers.Result) *crash {
	switch f := r.firstFinding(result); {
	case f.Exit != nil && isExit(result):
		ends := checkers.Find[*checkers.ExitsEvidence](*result).Ends
		return r.crashOfExit(*f.Exit, ends[:max(0, slices.Index(ends, *f.Exit))])
	case f.Line != nil && f.Line.Number == 0:
		return r.firstCrash(f.Line.Node)
	case f.Line != nil:
		lines := append([]string{f.Line.Text}, f.Line.After...)
		return newCrash(f.Line.Node, r.logOf(f.Line.Node).OfLine(f.Line.Number, lines))
	}
	return nil
}

// decidingCrash returns the crash that the title is about, which may also have kept the cluster from starting.
func (r *Run) decidingCrash() *crash {
	if r.Kind == "failed-"+string(rundir.NodeFailed) {
		return r.firstCrash("")
	}
	return r.crashOf(r.deciding())
}

// firstCrash returns the first exit of a node, or of any node, that no fault allows.
func (r *Run) firstCrash(node string) *crash {
	at := slices.IndexFunc(r.History, func(e histories.Event) bool {
		return e.Exit != nil && e.Exit.Excuse == "" && (node == "" || e.Node == node)
	})
	if at < 0 {
		return nil
	}
	e := &r.History[at]
	return r.crashOfExit(checkers.ProcessEnd{Node: e.Node, Time: e.Time, Exit: e.Exit}, nil)
}

func (r *Run) crashOfExit(end checkers.ProcessEnd, earlier []checkers.ProcessEnd) *crash {
	earlier = lists.Filter(earlier, func(other checkers.ProcessEnd) bool { return other.Node == end.Node })
	log := r.logOf(end.Node)
	tail := lists.Map(tailOf(end), log.Hide)
	found := log.OfExit(tail, lists.Map(earlier, tailOf))
	if hasSurvived(tail, found.Message) {
		return nil
	}
	c := newCrash(end.Node, found)
	if c != nil {
		c.stop = r.stopBefore(end)
		c.Loss = describeLoss(c.stop, end.Node)
	}
	return c
}

// stopBefore returns the fault from which a node had not recovered when it exited, or nil.
func (r *Run) stopBefore(end checkers.ProcessEnd) *timeline.Fault {
	if stop := r.timeline().StoppedBy(end.Node, end.Time); stop != nil && stop.HasEffect {
		return stop
	}
	return nil
}

func describeLoss(stop *timeline.Fault, node string) string {
	if stop == nil {
		return ""
	}
	loss := stop.LossOf(node)
	if loss == "" {
		return ""
	}
	return safeLine(fmt.Sprintf("In the power failure at %s, %s %s.", clock(stop.TookEffect), node, loss), 500)
}

// hasSurvived reports whether the last lines of a process have an exception that is not the cause of its exit.
func hasSurvived(tail []string, message string) bool {
	_, isException := crashes.Reason([]string{message})
	_, endsWithCrash := crashes.Reason(tail)
	return isException && !endsWithCrash && slices.Contains(tail, message)
}

// tailOf returns the last lines of a process. A node that is part of a simulation has them only in its text.
func tailOf(end checkers.ProcessEnd) []string {
	if end.Exit != nil {
		return end.Exit.Tail
	}
	return strings.Split(strings.TrimSpace(end.Text), "\n")[1:]
}

func (r *Run) logOf(node string) traceback.Log {
	return traceback.Log{Path: r.Logs[node], Hide: r.mask.Text}
}

func newCrash(node string, t traceback.Traceback) *crash {
	if len(t.Lines) < 2 && t.Frame == (traceback.Frame{}) {
		return nil
	}
	const maxLine = 500
	for i := range t.Lines {
		t.Lines[i].Text = short(printable(t.Lines[i].Text), maxLine)
	}
	if _, copied, isCopy := strings.Cut(t.Frame.File, "/"+node+"/"); isCopy { // the directory of the node
		t.Frame.File = copied
	}
	t.Message = safeLine(t.Message, maxLine)
	c := &crash{Traceback: t, Node: node}
	c.quote, _ = crashes.Reason(c.texts())
	return c
}

func (c *crash) texts() []string {
	return lists.Map(c.Lines, func(line traceback.Line) string { return line.Text })
}

// isSameAs reports whether two checkers have found the same crash. Either may be nil.
func (c *crash) isSameAs(other *crash) bool {
	return c != nil && other != nil && c.Node == other.Node && c.Message == other.Message && c.Frame == other.Frame
}

// withoutQuote ends a text before its quotation of the crash, for a report that shows the output itself. c may be nil.
func (c *crash) withoutQuote(text string) string {
	if c == nil || c.quote == "" {
		return text
	}
	const comparedBytes = 40 // the text may have only the beginning of a long line
	quote := oneLine(c.quote)
	before, _, found := strings.Cut(text, ": "+quote[:min(len(quote), comparedBytes)])
	if !found {
		return text
	}
	sentence, _, _ := strings.Cut(before, "; its log ") // which introduces the quotation
	return sentence
}

// HasMessage reports whether a line of the output gives the reason of the crash.
func (c *crash) HasMessage(line traceback.Line) bool {
	return c.Message != "" && strings.Contains(oneLine(line.Text), c.Message)
}

// Lead returns the reason of the crash if a reader would have to search the output for it, and otherwise "".
func (c *crash) Lead() string {
	const linesAtAGlance = 30
	if slices.ContainsFunc(c.Lines[:min(len(c.Lines), linesAtAGlance)], c.HasMessage) {
		return ""
	}
	return c.Message
}

// Place returns the frame of the system's own code; "" if the output names none.
func (c *crash) Place() string { return safeLine(c.Frame.String(), 300) }

// The margins of the lines that a node has written. [Wrap] leaves such lines as they are.
const (
	outputMargin = "  | "
	frameMargin  = "  > "
)

// text returns the own frame, the lines as they were written, and the data that the node had lost.
func (c *crash) text() string {
	t := &terminal{}
	if c.Place() != "" {
		if c.Lead() != "" {
			t.line("  %s", c.Lead())
		}
		t.line("  at %s\n", c.Place())
	}
	for _, line := range c.Lines {
		margin := outputMargin
		if line.IsFrame {
			margin = frameMargin
		}
		t.line("%s", verbatim(strings.TrimRight(margin+line.Text, " ")))
	}
	if c.Loss != "" {
		t.line("\n  %s", c.Loss)
	}
	return strings.TrimRight(t.String(), "\n")
}

// shortened returns the crash with only the lines that fit into a failure on one screen: the reason, and those around
// the own frame, or else the last ones.
func (c *crash) shortened() *crash {
	const around = 2
	if len(c.Lines) <= 4*around {
		return c
	}
	centre := len(c.Lines) - 1 - around
	for i, line := range c.Lines {
		if line.IsFrame {
			centre = i
		}
	}
	short := *c
	short.Lines = nil
	isGap := false
	for i, line := range c.Lines {
		isReason := c.HasMessage(line) || c.quote != "" && strings.Contains(line.Text, c.quote)
		isShown := i == 0 || centre-around <= i && i <= centre+around || isReason
		if isShown {
			short.Lines = append(short.Lines, line)
		} else if !isGap {
			line.Text = "…"
			short.Lines = append(short.Lines, line)
		}
		isGap = !isShown
	}
	return &short
}

// endsWithCrash reports whether an exit gives the run its title. The run then stops without that node, so what other
// checkers could not decide says nothing more.
func (r *Run) endsWithCrash() bool {
	result := r.deciding()
	return result != nil && result.EffectiveVerdict() == checkers.Invalid && isExit(result)
}

func isExit(result *checkers.Result) bool {
	_, is := result.Evidence.(*checkers.ExitsEvidence)
	return is
}

// withoutOutput returns a result without the output of a process in its summary, which would be unreadable in a list.
func withoutOutput(result checkers.Result) checkers.Result {
	if isExit(&result) {
		result.Summary = firstLine(result.Summary)
	}
	return result
}

// firstLine returns the first line of a text, without a last clause that only introduces the next lines.
func firstLine(text string) string {
	line, _, hasMore := strings.Cut(text, "\n")
	if hasMore && strings.HasSuffix(line, ":") {
		line, _, _ = strings.CutLast(line, "; ")
	}
	return line
}
