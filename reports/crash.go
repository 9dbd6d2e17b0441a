package reports

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports/internal/traceback"
)

// crash is what a node has printed when it crashed.
type crash struct {
	traceback.Traceback
	Node string
	Log  string // a link to its log; empty: none
}

// crashOf returns the crash that a result is about; nil if there is none, or if its summary already has all the output.
func (r *Run) crashOf(result *checkers.Result) *crash {
	if result == nil || result.Verdict != checkers.Invalid {
		return nil
	}
	switch e := result.Evidence.(type) {
	case *checkers.ExitsEvidence:
		if at := slices.IndexFunc(e.Ends, func(end checkers.ProcessEnd) bool { return end.Excused == "" }); at >= 0 {
			return r.crashOfExit(e.Ends[at], e.Ends[:at])
		}
	case *checkers.LogsEvidence:
		at := slices.IndexFunc(e.Found, func(line checkers.LogLine) bool { return line.Excused == "" })
		if at < 0 {
			return nil
		}
		line := e.Found[at]
		if line.Number == 0 {
			return r.firstCrash(line.Node)
		}
		return newCrash(line.Node, r.logOf(line.Node).OfLine(line.Number, append([]string{line.Text}, line.After...)))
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
	return r.crashOfExit(checkers.ProcessEnd{Node: r.History[at].Node, Exit: r.History[at].Exit}, nil)
}

func (r *Run) crashOfExit(end checkers.ProcessEnd, earlier []checkers.ProcessEnd) *crash {
	earlier = lists.Filter(earlier, func(other checkers.ProcessEnd) bool { return other.Node == end.Node })
	log := r.logOf(end.Node)
	tail := lists.Map(tailOf(end), log.Hide)
	found := log.OfExit(tail, lists.Map(earlier, tailOf))
	if hasSurvived(tail, found.Message) {
		return nil
	}
	return newCrash(end.Node, found)
}

// hasSurvived reports whether the last lines of a process have an exception that is not the cause of its exit.
func hasSurvived(tail []string, message string) bool {
	_, isException := checkers.CauseOf([]string{message})
	_, endsWithCrash := checkers.CauseOf(tail)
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
	return &crash{Traceback: t, Node: node}
}

// Place returns the frame of the system's own code; "" if the output names none.
func (c *crash) Place() string { return safeLine(c.Frame.String(), 300) }

// The margins of the lines that a node has written. [Wrap] leaves such lines as they are.
const (
	outputMargin = "  | "
	frameMargin  = "  > "
)

// text returns the reason and the own frame, and then the lines as they were written.
func (c *crash) text() string {
	t := &terminal{}
	if c.Place() != "" {
		t.line("  %s\n  at %s\n", c.Message, c.Place())
	}
	for _, line := range c.Lines {
		margin := outputMargin
		if line.IsFrame {
			margin = frameMargin
		}
		t.line("%s", strings.TrimRight(margin+line.Text, " "))
	}
	return strings.TrimRight(t.String(), "\n")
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
	if clause := strings.LastIndex(line, "; "); hasMore && clause >= 0 && strings.HasSuffix(line, ":") {
		return line[:clause]
	}
	return line
}
