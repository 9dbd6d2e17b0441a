package schedule

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// Assumption is an assumption of Raft that a fault breaks, so that a correct system may not survive the fault. The zero
// value is a fault that a correct system survives.
type Assumption struct {
	Why string // the assumption, and its source
	// Corrupts: the node may read what was never written, so anything may follow. Otherwise the node has only lost
	// votes or entries, as if it had never received them.
	Corrupts bool
	// Detectable: the fault only changes bits, which checksums detect.
	Detectable bool
}

// BrokenAssumption says that a fault has broken an assumption of Raft on a node. From then on, a correct system may
// violate what it promises.
type BrokenAssumption struct {
	Node     string
	At       time.Duration // when the faults can have taken effect at the earliest
	Faults   string        // as a schedule names them: "amnesia", "disk fsyncgate and power-failure"
	Why      string        // as in [Assumption]
	Corrupts bool          // likewise
	// Detectable: checksums detect the damage, and can tell it from an interrupted write, which a node would discard.
	Detectable bool
}

// BrokenAssumptions returns the assumptions that the faults of a run have broken, ordered by time: for each node the
// first by the same faults. It follows the present registry, whatever was known of the faults when the run was
// recorded. A fault that did not take effect counts too, since a part of it may have.
func BrokenAssumptions(events []histories.Event) []BrokenAssumption {
	var broken []BrokenAssumption
	add := func(b BrokenAssumption) {
		same := func(known BrokenAssumption) bool {
			return known.Node == b.Node && known.Faults == b.Faults && known.Detectable == b.Detectable
		}
		if !slices.ContainsFunc(broken, same) {
			broken = append(broken, b)
		}
	}
	steps := recordedSteps(events)
	for _, s := range steps {
		if s.breaks.Why == "" {
			continue
		}
		for _, node := range s.nodes {
			add(BrokenAssumption{node, s.at, s.String(), s.breaks.Why, s.breaks.Corrupts, s.isDetectable(node, steps)})
		}
	}
	for _, loss := range steps {
		for _, first := range steps {
			if !loss.losesUnsynced || first.breaksOnLoss == (Assumption{}) || first.at > loss.done {
				continue
			}
			for _, node := range first.nodes {
				if slices.Contains(loss.nodes, node) {
					add(BrokenAssumption{
						node, max(first.at, loss.at), fmt.Sprintf("%s and %s", first, loss), first.breaksOnLoss.Why,
						first.breaksOnLoss.Corrupts, false,
					})
				}
			}
		}
	}
	slices.SortStableFunc(broken, func(a, b BrokenAssumption) int { return cmp.Compare(a.At, b.At) })
	return broken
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
	breaks, breaksOnLoss Assumption
	losesUnsynced        bool
}

// isDetectable reports whether checksums on a node can tell the damage from an interrupted write. They cannot if the
// node reads the end of its log through a failing disk, as it does at a start.
func (s recordedStep) isDetectable(node string, all []recordedStep) bool {
	restartsNode := func(other recordedStep) bool {
		return other.id != s.id && other.overlaps(s) && other.mayRestart() && slices.Contains(other.nodes, node)
	}
	startsOnFailingDisk := s.effect.SlowsStorage && slices.ContainsFunc(all, restartsNode)
	return s.breaks.Detectable && s.keepsData && !startsOnFailingDisk
}

func (s recordedStep) overlaps(other recordedStep) bool {
	return s.at <= other.healed && other.at <= s.healed
}

func (s recordedStep) mayRestart() bool {
	return s.mayEnd || s.effect.Rejoins || s.effect.Process == histories.ProcessEnded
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
		s.keepsData = step.Events[1].Fault.Phase == histories.TookEffect && !losesData
	}
	fault, known := Named(s.name)
	if !known {
		s.breaks = Assumption{Why: e.Fault.Beyond, Corrupts: true} // of another version: only the history describes it
		return s
	}
	about := fault.About()
	s.params, s.effect = about.WithDefaults(s.params), about.Effect
	s.breaks = optional(about.Beyond, s.params)
	s.breaksOnLoss = optional(about.BeyondOnLoss, s.params)
	s.losesUnsynced = optional(about.LosesUnsynced, s.params)
	return s
}

// String returns the name of the fault, and its kind if it has several.
func (s recordedStep) String() string { return nameWithKind(s.name, s.params) }

func nameWithKind(name string, params Params) string {
	return strings.TrimSpace(name + " " + params["kind"])
}
