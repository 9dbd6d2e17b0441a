package checkers

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
)

// Exits checks that no node's process exited unexpectedly. A process may exit under a fault with
// [histories.Fault].MayEnd, such as a failing disk, and with status 0 after its node was removed from the cluster. An
// exit on a host that the harness lost is no evidence (see [Losses]). The harness records an exit as an observer's
// event with F "exit", and the last lines of the log in Error.
type Exits struct {
	// NoSetup: the cluster has no setup that can fail, as in a simulation. An exit before the first operation counts.
	NoSetup bool
}

// Name is "exits".
func (*Exits) Name() string { return "exits" }

// hostFailureMarkers identify exits that the host may have caused, because it ran out of memory or disk space.
var hostFailureMarkers = []string{"killed by SIGKILL", "no space left on device", "cannot allocate memory"}

// inOrder is the status of an orderly exit.
const inOrder = "exit status 0"

// Check returns the first unexpected exit.
func (x *Exits) Check(_ context.Context, run *Run) Result {
	evidence := new(ExitsEvidence)
	result := Result{Verdict: Valid, Summary: "no process exited unexpectedly", Evidence: evidence}
	allowed := 0
	served := x.NoSetup                      // before that, an exit is a failure of the setup, which the harness reports
	active := make(map[int]*histories.Fault) // faults under which a process may exit
	losses := Losses(run.History)
	joins := make(joining)
	for i := range run.History {
		e := &run.History[i]
		served = served || e.Process >= 0
		noteMayEnd(run.Faults, active, e)
		joins.note(run.Faults, e)
		if e.Process != histories.Observer || e.F != "exit" {
			continue
		}
		end := ProcessEnd{Node: e.Node, Time: e.Time, Text: e.Error}
		verdict := Unknown
		loss, lost := lostBefore(losses, e.Node, e.Time)
		switch {
		case mayEnd(active, e):
			verdict, end.Excused = Valid, "a process may exit under this fault"
			allowed++
		case joins[e.Node] && staleMembers.MatchString(e.Error):
			verdict, end.Excused = Valid, "the members changed, or did not answer, while the node joined"
		case lost:
			end.Excused = "the harness has lost " + loss.String()
		case !served:
			end.Excused = "the cluster was not ready yet"
		case endedByOther(e):
			end.Excused = "the machine may have killed it"
		default:
			verdict = Invalid
		}
		evidence.Ends = append(evidence.Ends, end)
		if worse := Worse(verdict, result.Verdict); worse != result.Verdict {
			result.Verdict, result.Summary = verdict, fmt.Sprintf("at %s %s", clockOf(e), e.Error)
			if lost {
				result.Summary = end.Excused + ": " + result.Summary
			}
		}
	}
	if allowed > 0 {
		result.Summary += fmt.Sprintf(" (except %d under a fault that allows it)", allowed)
	}
	return result
}

// joining has the nodes that a fault removed and that have not answered since: they may be joining again.
type joining map[string]bool

func (j joining) note(effects histories.FaultEffects, e *histories.Event) {
	switch {
	case e.Fault != nil && effects.Of(e.Fault.Name).Rejoins:
		for _, node := range e.Fault.Nodes {
			j[node] = true
		}
	case e.Process == histories.Observer && e.Status != nil && e.Status.Up:
		delete(j, e.Node)
	}
}

// staleMembers matches the errors of a joining node whose configured members are outdated or do not answer. etcd exits
// then, and must be restarted with the current ones.
var staleMembers = regexp.MustCompile(`error validating peerURLs|member count is unequal|unmatched member while checking PeerURLs|couldn't find local name|has already been bootstrapped|could not retrieve cluster information|cannot fetch cluster info from peer urls`)

// endedByOther reports whether the machine may have caused an exit.
func endedByOther(exit *histories.Event) bool {
	return slices.ContainsFunc(hostFailureMarkers, func(sign string) bool { return strings.Contains(exit.Error, sign) })
}

// noteMayEnd updates the active faults under which a process may exit. A fault that did not take effect may be partly
// active, for an unknown time.
func noteMayEnd(effects histories.FaultEffects, active map[int]*histories.Fault, e *histories.Event) {
	if e.Fault == nil || !e.Fault.MayEnd && !effects.Of(e.Fault.Name).Rejoins {
		return
	}
	switch e.Fault.Phase {
	case histories.Inject:
		active[e.Fault.ID] = e.Fault
	case histories.Healed:
		delete(active, e.Fault.ID)
	}
}

func mayEnd(active map[int]*histories.Fault, exit *histories.Event) bool {
	for _, fault := range active {
		if slices.Contains(fault.Nodes, exit.Node) && (fault.MayEnd || strings.Contains(exit.Error, inOrder)) {
			return true
		}
	}
	return false
}

func clockOf(e *histories.Event) string { return fmt.Sprintf("%.3f s", e.Time.Seconds()) }
