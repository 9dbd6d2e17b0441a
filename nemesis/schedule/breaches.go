package schedule

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// Beyond is an assumption of Raft that a fault breaks, so that a correct system may not survive the fault. The zero
// value is a fault that a correct system survives.
type Beyond struct {
	Why string // the assumption, and its source
	// Corrupts: the node may read what was never written, so anything may follow. Otherwise the node has only lost
	// votes or entries, as if it had never received them.
	Corrupts bool
	// Detectable: the fault only changes bits, which checksums detect.
	Detectable bool
}

// Breach is a time from which on a correct system may violate what it promises, since a fault broke an assumption of
// Raft.
type Breach struct {
	Node     string
	At       time.Duration // when the faults can have taken effect at the earliest
	Faults   string        // as a schedule names them: "amnesia", "disk fsyncgate and power-failure"
	Why      string        // as in [Beyond]
	Corrupts bool          // likewise
	// Detectable: checksums detect the damage, and can tell it from an interrupted write, which a node would discard.
	Detectable bool
}

// Breaches returns the breaches of a run, ordered by time: for each node the first by the same faults. It follows the
// present registry, whatever was known of the faults when the run was recorded. A fault that did not take effect counts
// too, since a part of it may have.
func Breaches(events []histories.Event) []Breach {
	var breaches []Breach
	add := func(b Breach) {
		same := func(known Breach) bool {
			return known.Node == b.Node && known.Faults == b.Faults && known.Detectable == b.Detectable
		}
		if !slices.ContainsFunc(breaches, same) {
			breaches = append(breaches, b)
		}
	}
	steps := recordedSteps(events)
	for _, s := range steps {
		if s.beyond.Why == "" {
			continue
		}
		for _, node := range s.nodes {
			add(Breach{node, s.at, s.String(), s.beyond.Why, s.beyond.Corrupts, s.isDetectable(node, steps)})
		}
	}
	for _, loss := range steps {
		for _, first := range steps {
			if !loss.losesUnsynced || first.beyondOnLoss == (Beyond{}) || first.at > loss.done {
				continue
			}
			for _, node := range first.nodes {
				if slices.Contains(loss.nodes, node) {
					add(Breach{
						node, max(first.at, loss.at), fmt.Sprintf("%s and %s", first, loss), first.beyondOnLoss.Why,
						first.beyondOnLoss.Corrupts, false,
					})
				}
			}
		}
	}
	slices.SortStableFunc(breaches, func(a, b Breach) int { return cmp.Compare(a.At, b.At) })
	return breaches
}

// recordedStep is a step that began, as the history has it.
type recordedStep struct {
	id        int
	name      string
	params    Params // all of them
	nodes     []string
	at        time.Duration // when it began
	done      time.Duration // when it had taken effect, or had failed
	healed    time.Duration
	keepsData bool // it took effect, without [histories.Fault].LosesData
	effect    histories.FaultEffect
	mayEnd    bool
	// As in [About]:
	beyond, beyondOnLoss Beyond
	losesUnsynced        bool
}

// isDetectable reports whether checksums on a node can tell the damage from an interrupted write. They cannot if the
// node reads the end of its log through a failing disk, as it does at a start.
func (s recordedStep) isDetectable(node string, all []recordedStep) bool {
	restarts := func(other recordedStep) bool {
		return other.id != s.id && other.at <= s.healed && s.at <= other.healed && slices.Contains(other.nodes, node) &&
			(other.mayEnd || other.effect.Rejoins || other.effect.Process == histories.ProcessEnded)
	}
	return s.beyond.Detectable && s.keepsData && (!s.effect.SlowsStorage || !slices.ContainsFunc(all, restarts))
}

// recordedSteps returns the steps in the order in which they began.
func recordedSteps(events []histories.Event) []recordedStep {
	var steps []recordedStep
	for _, step := range histories.FaultIntervals(events) {
		if step.Began() {
			steps = append(steps, newRecordedStep(step))
		}
	}
	return steps
}

func newRecordedStep(step histories.FaultInterval) recordedStep {
	e := step.Events[0]
	s := recordedStep{
		id: e.Fault.ID, name: e.Fault.Name, params: e.Fault.Params, nodes: e.Fault.Nodes, at: e.Time,
		done: histories.Forever, healed: step.Last(histories.Healed).Time, mayEnd: e.Fault.MayEnd,
	}
	if len(step.Events) > 1 {
		losesData := slices.ContainsFunc(step.Events, func(e histories.FaultEvent) bool { return e.Fault.LosesData })
		s.done = step.Events[1].Time
		s.keepsData = step.Events[1].Fault.Phase == histories.Landed && !losesData
	}
	fault, known := Named(s.name)
	if !known {
		s.beyond = Beyond{Why: e.Fault.Beyond, Corrupts: true} // of another version: only the history describes it
		return s
	}
	about := fault.About()
	s.params, s.effect = about.WithDefaults(s.params), about.Effect
	s.beyond, s.beyondOnLoss, s.losesUnsynced = optional(about.Beyond, s.params), optional(about.BeyondOnLoss, s.params),
		optional(about.LosesUnsynced, s.params)
	return s
}

// String returns the name of the fault, and its kind if it has several.
func (s recordedStep) String() string { return nameWithKind(s.name, s.params) }

func nameWithKind(name string, params Params) string {
	return strings.TrimSpace(name + " " + params["kind"])
}
