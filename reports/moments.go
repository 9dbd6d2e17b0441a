package reports

import (
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
)

// Suspects returns the events of an invalid run whose code a second run should find.
func (r *Run) Suspects() []calls.Suspect {
	if r.Verdict != string(checkers.Invalid) || r.deciding() == nil {
		return nil
	}
	return r.inGroup(r.shownGroup(r.deciding())).Suspects(r.Cause().Cause)
}

// momentView is a moment in words.
type momentView struct {
	Sentence string
	Frames   []calls.Frame
}

// momentViews returns the first moments, with as many frames as fit on a screen.
func (r *Run) momentViews() []momentView {
	const maxMoments, room = 3, 4
	shown := r.Moments[:min(len(r.Moments), maxMoments)]
	return lists.Map(shown, func(m calls.Moment) momentView {
		return momentView{describeMoment(m), m.Frames[:min(len(m.Frames), max(2, room/len(shown)))]}
	})
}

func describeMoment(m calls.Moment) string {
	who := m.Node
	if m.Call != "" {
		who = fmt.Sprintf("the thread %d (%s) of %s", m.Thread, safeLine(m.ThreadName, 40), m.Node)
	}
	did, how := "", "after running"
	switch m.Kind {
	case calls.Acknowledgement:
		did = "sent the acknowledgement to its client"
	case calls.WrongAnswer:
		did = "sent the wrong answer to its client"
	case calls.UnsyncedWrite:
		did, how = "made a write to "+safeLine(m.File, 100)+" that it never synced", "in"
	default:
		did, how = "ran "+safeLine(m.Method, 40), "through"
	}
	sentence := "At " + clock(m.At) + ", " + who + " " + did
	if m.Call != "" {
		return sentence + ", with the system call " + safeLine(m.Call, 40) + "."
	}
	return sentence + ", " + how + " this code:"
}

// Code returns two lines for each frame, with its place and its source.
func (v momentView) Code() string {
	return lists.Join(v.Frames, "\n", func(f calls.Frame) string {
		place := safeLine(fmt.Sprintf("%s (%s:%d)", f.Function, f.File, f.Line), 300)
		return strings.TrimRight(place+"\n    "+safeLine(f.Source, 160), " \n")
	})
}

// firstLineOfCode returns the file and the line that a reader should open first. The file is empty if none is known.
func (r *Run) firstLineOfCode() (file, line string) {
	if c := r.decidingCrash(); c != nil {
		file, line, _ = strings.CutLast(c.Frame.File, ":")
		return file, line
	}
	if len(r.Moments) == 0 || len(r.Moments[0].Frames) == 0 {
		return "", ""
	}
	f := r.Moments[0].Frames[0]
	return f.File, fmt.Sprint(f.Line)
}
