package coverage

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestAnAnswerOfASilencedNodeContradictsItsFault(t *testing.T) {
	effects := histories.FaultEffects{
		"pause":      {Process: histories.ProcessPaused, Silences: true},
		"kill":       {Process: histories.ProcessEnded, Silences: true},
		"crash-loop": {Process: histories.ProcessEnded},
		"partition":  {Links: true},
	}
	begin := func(fault string) string { return "inject " + fault + "; landed " + fault + "; " }
	end := func(fault string) string { return "heal " + fault + "; healed " + fault + "; " }
	const one, all, write, read = "1 pause n1", "1 kill n1 n2", "invoke write n1; ok write n1; ", "invoke read n1; ok read n1; "
	during := func(fault, script string) string { return begin(fault) + script + end(fault) }
	for name, c := range map[string]struct {
		script         string
		direct, anyway bool // whether it fires with direct clients, and with others
	}{
		"a write on a paused node":     {during(one, write), true, false},
		"a read on a paused node":      {during(one, read), true, false},
		"a write while all are down":   {during(all, write), true, true},
		"a read while all are down":    {during(all, read), true, false},
		"all are paused by two faults": {during(one, during("2 pause n2", write)), true, true},
		"beside a partition":           {during("2 partition n1", during(one, write)), true, false},
		"after an earlier kill":        {during("2 kill n1", "") + during(one, write), true, false},
		"redirected to the paused one": {during(one, "invoke write n2; ok write n1; "), true, false},

		"redirected to another node":        {script: during(one, "invoke write n1; ok write n2; ")},
		"sent before the fault landed":      {script: "inject " + all + "; invoke write n1; landed " + all + "; ok write n1; " + end(all)},
		"answered while it is healed":       {script: begin(all) + "invoke write n1; heal " + all + "; ok write n1; healed " + all + "; "},
		"a failure or a timeout":            {script: during(all, "invoke write n1; fail write n1; invoke write n1; info write n1; ")},
		"an operation that sends nothing":   {script: during(all, "invoke assign n1; ok assign n1; ")},
		"a restart has undone the pause":    {script: during(one, during("2 kill n1", "")+write)},
		"the node is in a crash loop":       {script: during("2 crash-loop n1", during(one, write))},
		"a fault of another program":        {script: during(one, during("2 reboot n1", "")+write)},
		"a fault that lets nodes answer":    {script: during("1 partition n1 n2", write)},
		"the agent was lost, and so healed": {script: during(all, write+"lost n1; ")},
	} {
		run := &checkers.Run{Nodes: []string{"n1", "n2"}, History: checktest.Scripted(strings.TrimSuffix(c.script, "; ")), Faults: effects}
		for direct, fires := range map[bool]bool{true: c.direct, false: c.anyway} {
			got := (&Faults{DirectClients: direct}).Check(t.Context(), run)
			says := strings.Contains(got.Summary, "1 request got an answer") && strings.Contains(got.Summary, "start the server")
			if (got.Verdict == checkers.Unknown) != fires || says != fires {
				t.Errorf("%s, direct clients %v: %s: %s", name, direct, got.Verdict, got.Summary)
			}
		}
	}
}

// A watch returns the events that its client had received before the node was paused.
func TestUpdatesInAResultDoNotContradictAFault(t *testing.T) {
	writes := histories.Micros(histories.Micro{F: "w", Key: "k", Value: histories.Int(1)})
	for _, requested := range []bool{false, true} {
		events := checktest.Scripted("inject 1 pause n1; landed 1 pause n1; invoke watch n1; ok watch n1; heal 1 pause n1; healed 1 pause n1")
		if events[3].Value = writes; requested {
			events[2].Value = writes
		}
		run := &checkers.Run{Nodes: []string{"n1"}, History: events, Faults: histories.FaultEffects{"pause": {Silences: true}}}
		if found := contradictions(run, true); (len(found) > 0) != requested {
			t.Errorf("the request has the writes too: %t; %d contradictions", requested, len(found))
		}
	}
}

func TestAnUnknownLeaderIsNotCountedAsZero(t *testing.T) {
	run := &checkers.Run{History: checktest.Scripted("inject 1 pause n1; landed 1 pause n1; heal 1 pause n1; healed 1 pause n1")}
	status := histories.Event{Process: histories.Observer, Node: "n2", Status: &histories.Status{Up: true, Role: "leader"}}
	for _, known := range []bool{false, true} {
		if known {
			run.History = append([]histories.Event{status}, run.History...)
		}
		faults, coverage := (&Faults{Planned: 1}).Check(t.Context(), run), (&Coverage{}).Check(t.Context(), run)
		if checkers.Find[*checkers.FaultsEvidence](faults).LeaderUnknown == known ||
			checkers.Find[*checkers.CoverageEvidence](coverage).LeaderUnknown == known {
			t.Errorf("the leader is known: %v; %q; %q", known, faults.Summary, coverage.Summary)
		}
	}
}
