package reports

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

const goDump = `SIGQUIT: quit
PC=0x47e1a1 m=0 sigcode=0

goroutine 2 gp=0xc000002e00 m=nil [force gc (idle)]:
runtime.gopark(0x0?, 0x0?)
	/go/src/runtime/proc.go:435 +0xce fp=0xc00 sp=0xc00 pc=0x47

goroutine 7 gp=0xc000002e00 m=nil [select]:
main.(*node).tick(0xc0000a)
	/src/node.go:40 +0x1e fp=0xc00 sp=0xc00 pc=0x47

goroutine 8 gp=0xc000002e00 m=nil [sync.Mutex.Lock]:
runtime.gopark(0x0?, 0x0?)
	/go/src/runtime/proc.go:435 +0xce fp=0xc00 sp=0xc00 pc=0x47
main.(*node).read(0xc0000a, {0x1, 0x2})
	/src/node.go:71 +0x1e fp=0xc00 sp=0xc00 pc=0x47

goroutine 9 gp=0xc000002f00 m=nil [sync.Mutex.Lock]:
main.(*node).read(0xc0000b, {0x3, 0x4})
	/src/node.go:71 +0x1e fp=0xc01 sp=0xc01 pc=0x47
`

const javaDump = `Full thread dump OpenJDK 64-Bit Server VM (21 mixed mode):

"raft" #31 prio=5 waiting for monitor entry
   java.lang.Thread.State: BLOCKED (on object monitor)
	at Node.append(Node.java:12)

"VM Thread" os_prio=0 runnable
`

func TestALivenessFailureHasAPictureAndTheStacksOfItsSilentNodes(t *testing.T) {
	r := withFiles(t, validRun(100), map[string]string{"n1": goDump, "n2": javaDump, "n3": strings.ReplaceAll(goDump, "node", "serving")}, nil)
	lacks(t, written(t, WriteHTML, r), "Stacks of")
	r.Verdict, r.Results[3].Verdict = "invalid", checkers.Invalid
	checkers.Find[*checkers.LivenessEvidence](r.Results...).Silent = []string{"n1", "n2", "n4"}
	above, _, _ := strings.Cut(written(t, WriteHTML, r), "<h2>Timeline")
	wants(t, above, "<h1>No recovery on n1, n2 and n4", "✗ No recovery on n1, n2 and n4", "Stacks of n1", "Stacks of n2", "at Node.append",
		"><pre>2 × goroutine 8 [sync.Mutex.Lock]:\nmain.(*node).read\n\t/src/node.go:71</pre><pre>goroutine 7 ")
	lacks(t, above, "Stacks of n3", "Stacks of n4", "force gc", "VM Thread")
}

func TestARepeatedHealingIsNoRestart(t *testing.T) {
	r := execute(t, "100 kill n2 200; 900 exits n1 fatal: boom")
	for _, at := range []time.Duration{300 * time.Millisecond, 600 * time.Millisecond} {
		r.History = slices.Insert(r.History, len(r.History)-1, histories.Event{
			Time: at, Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Name: "kill", Phase: histories.Heal, Nodes: []string{"n2"}},
		})
	}
	if n := strings.Count(written(t, WriteHTML, r), "nemesis: restart n2"); n != 1 {
		t.Errorf("the diagram has %d restarts, want 1", n)
	}
}

func TestColourCodesAreRemovedFromLogsAndFindings(t *testing.T) {
	r := withFiles(t, invalidRun(100), map[string]string{"n1": "\x1b[2m" + logged(13330*time.Millisecond, "\x1b[1;31mERROR\x1b[0m no quorum")}, nil)
	r.Notes = []string{"n1 exited: \x1b[31mpanic\x1b[m: boom"}
	page := written(t, WriteHTML, r)
	wants(t, page, "</a> ERROR no quorum", "n1 exited: panic: boom")
	lacks(t, page+written(t, plainText, r), "[31m", "[0m", "[2m")
}

func TestAStepThatTheEndCanceledIsNoFault(t *testing.T) {
	for _, late := range []bool{true, false} {
		r := invalidRun(100)
		r.History = append(r.History, histories.Event{Time: r.end(), Process: histories.Nemesis, Fault: &histories.Fault{
			ID: 99, Name: "amnesia", Phase: histories.Missed, Late: late,
		}})
		if shown := strings.Contains(written(t, WriteHTML, r), "amnesia"); shown == late {
			t.Errorf("canceled: %t, shown: %t", late, shown)
		}
	}
}

func TestACanceledStepIsShownIfItWasNotHealed(t *testing.T) {
	r := invalidRun(100)
	for _, phase := range []histories.Phase{histories.Missed, histories.Stuck} {
		r.History = append(r.History, histories.Event{Time: r.end(), Process: histories.Nemesis, Fault: &histories.Fault{
			ID: 99, Name: "amnesia", Phase: phase, Late: phase == histories.Missed,
		}})
	}
	wants(t, written(t, WriteHTML, r), `<th scope="row">amnesia</th>`, "not healed")
}

func TestAFaultIsUnhealedOnlyUntilALaterTrySucceeds(t *testing.T) {
	r := invalidRun(100)
	for i, phase := range []histories.Phase{histories.TookEffect, histories.Stuck, histories.Healed, histories.Stuck} {
		r.History = append(r.History, histories.Event{Time: r.end(), Process: histories.Nemesis, Fault: &histories.Fault{
			ID: 99, Name: "amnesia", Phase: phase,
		}})
		if said := strings.Contains(written(t, WriteHTML, r), "not healed: "); said != (i == 1) {
			t.Errorf("after the phase %s, the page says that a fault is not healed: %t", phase, said)
		}
		if said := strings.Contains(r.faultsInWords(), "not shown to be healed"); said != (i <= 1) {
			t.Errorf("after the phase %s: %s", phase, r.faultsInWords())
		}
	}
}

func TestTheTracesMarkTheEventsOfAViolatedInvariant(t *testing.T) {
	wants(t, written(t, WriteHTML, promiseBroken(t, "n2#2")), `<li class="trace guilty-line">`)
	lacks(t, written(t, WriteHTML, explained(t)), `<li class="trace guilty-line">`)
}
