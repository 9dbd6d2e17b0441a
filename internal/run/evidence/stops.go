package evidence

import (
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// startup is how long a process may report its status before it has read its files.
const startup = time.Second

// StoppedBy returns the fault from which a node had not recovered when it exited: one that stopped the node or damaged
// its files, and after which it has not served. Of several, one that damages files is preferred, and then the last. It
// returns nil if the node was running normally.
func StoppedBy(
	history []histories.Event, effects histories.FaultEffects, node string, exit time.Duration,
) *histories.Fault {
	var stops []*histories.Fault
	missed := make(map[int]bool) // by ID
	for i := 0; i < len(history) && history[i].Time <= exit; i++ {
		e := &history[i]
		isUp := e.Status != nil && e.Status.Up && e.Time < exit-startup
		hasAnswered := e.Process >= 0 && e.Type == histories.OK
		switch {
		case e.Fault != nil && e.Fault.Phase == histories.Missed:
			missed[e.Fault.ID] = true
		case e.Fault != nil && e.Fault.Phase != histories.Healed && MayStop(e.Fault, effects, node):
			stops = append(stops, e.Fault)
		case e.Node == node && (isUp || hasAnswered):
			stops = nil
		}
	}
	stops = slices.DeleteFunc(stops, func(f *histories.Fault) bool { return missed[f.ID] })
	for _, f := range slices.Backward(stops) {
		if Damages(f) {
			return f
		}
	}
	if len(stops) == 0 {
		return nil
	}
	return stops[len(stops)-1]
}

// MayStop reports whether a fault ends the process of a node, or allows it to exit.
func MayStop(f *histories.Fault, effects histories.FaultEffects, node string) bool {
	return slices.Contains(f.Nodes, node) && (effects.Of(f.Name).Process == histories.ProcessEnded || f.MayEnd)
}

// Damages reports whether a fault can leave other files behind than a process that is killed.
func Damages(f *histories.Fault) bool {
	return IsPowerFailure(f) || f.Name == "disk" || f.Name == "file"
}

// IsPowerFailure reports whether a fault discards what its nodes have not synced.
func IsPowerFailure(f *histories.Fault) bool {
	return f.Name == "power-failure" || f.Name == "kill-at" && f.Params["lost"] != "none"
}

// LossOf returns what the power failure of a step has cost a node, such as "lost 512 bytes in raft.log". It returns ""
// if the node has lost nothing, or if the history does not say what.
func LossOf(step Fault, node string) string {
	for _, line := range step.Proof {
		_, proof, _ := strings.Cut(line, ": ") // after its phase
		if _, loss, found := strings.Cut(proof, " lost "); found && strings.HasPrefix(proof, node+": ") {
			return "lost " + loss
		}
	}
	return ""
}
