package verdict

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// spelled returns a history with 100 ms between its events. Each letter stands for an operation on n1, or a phase:
//
//	r w  a read or write succeeds     R W  it fails             f  a final read succeeds
//	4 5  a read gets 404 or 503       < >  a write begins, ends p  the write after healing succeeds
//	( )  a fault begins, ends         o    a write on n2 succeeds    c  a compare-and-swap times out
//	2    a read gets 200 without a rule                         N  a write gets the answer of a follower
//	l e  n2 serves a read that n1 has redirected, or has answered with an error
func spelled(letters string) (events []histories.Event) {
	add := func(e histories.Event) {
		e.Index = len(events)
		e.Time = time.Duration(e.Index) * 100 * time.Millisecond
		events = append(events, e)
	}
	completions := map[rune]histories.Event{
		'r': {F: "read", Node: "n1", Type: histories.OK}, 'R': {F: "read", Node: "n1", Type: histories.Fail},
		'w': {F: "write", Node: "n1", Type: histories.OK}, 'W': {F: "write", Node: "n1", Type: histories.Fail},
		'f': {F: "read", Node: "n1", Type: histories.OK, Final: true}, 'o': {F: "write", Node: "n2", Type: histories.OK},
		'4': {F: "read", Node: "n1", Type: histories.Info, Unmatched: 404},
		'2': {F: "read", Node: "n1", Type: histories.Info, Unmatched: 200},
		'c': {F: "cas", Node: "n1", Type: histories.Info, Error: "timeout"},
		'N': {F: "write", Node: "n1", Type: histories.Fail, Error: new(histories.NotLeader).Error()},
		'l': {F: "read", Node: "n1", Type: histories.OK, Earlier: &[]histories.Attempt{{Node: "n1", Kind: histories.AttemptNotLeader}}},
		'e': {F: "read", Node: "n1", Type: histories.OK, Earlier: &[]histories.Attempt{{Node: "n1", Kind: histories.AttemptError}}},
		'5': {F: "read", Node: "n1", Type: histories.Info, Unmatched: 503},
	}
	phases := map[rune][]histories.Phase{'(': {histories.Inject, histories.TookEffect}, ')': {histories.Heal, histories.Healed}}
	for _, letter := range letters {
		switch done := completions[letter]; letter {
		case '(', ')':
			for _, phase := range phases[letter] {
				add(histories.Event{Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Phase: phase}})
			}
		case '<':
			add(histories.Event{F: "write", Type: histories.Invoke})
		case '>':
			add(histories.Event{F: "write", Type: histories.OK})
		case 'p':
			add(histories.Event{Process: histories.Observer, F: histories.Probed, Key: histories.WriteHealed})
		default:
			add(histories.Event{F: done.F, Node: done.Node, Final: done.Final})
			add(done)
		}
	}
	return events
}

func TestTheVerdictNamesWhatIsMissing(t *testing.T) {
	many := func(letters string) string { return strings.Repeat(letters, 20) }
	for name, c := range map[string]struct{ history, missing, note string }{
		"no fault":                            {"wrf", "", ""},
		"an update during the fault":          {"wr(w" + many("W") + ")f", "", ""},
		"an update after the fault":           {"wr(" + many("W") + ")wf", "", ""},
		"an outage until the end":             {"wr(" + many("W") + ")fp", "after-fault", ""},
		"only reads after the fault":          {"wr(" + many("Wr") + ")fp", "after-fault", ""},
		"only writes after the fault":         {"wr(R)wR", "after-fault", ""},
		"an update that waited for the end":   {"wr(" + many("W") + "<)>fp", "after-fault", ""},
		"a late fault":                        {"wr(W)fp", "", "so late"},
		"a late fault and no write":           {"wr(W)f", "after-fault", ""},
		"a workload without updates":          {"r(R)rf", "", ""},
		"a node stays read-only":              {"w()" + many("rWo") + "f", "recovery", ""},
		"a follower refuses updates":          {"w()" + many("rNo") + "f", "", ""},
		"a follower redirects everything":     {"w()" + many("lNo") + "f", "", ""},
		"a follower has only errors":          {"w()" + many("eWo") + "f", "", ""},
		"a node redirects only reads":         {"w()" + many("lWo") + "f", "recovery", ""},
		"a follower also fails updates":       {"w()" + many("rNWo") + "f", "recovery", ""},
		"a node is read-only for a while":     {"w()" + many("rWo") + "wf", "", ""},
		"no swap gets an answer":              {many("wc") + "f", "", "no compare-and-swap got an answer"},
		"a stray result without a rule":       {"w2rf", "answer-rules", "1 with the status 200"},
		"such a result under a fault":         {"w(w2)wf", "", "1 with the status 200"},
		"a stray error without a rule":        {"w5r5f", "", "2 with the status 503"},
		"two reads that find nothing":         {"w4r4f", "answer-rules", "2 with the status 404"},
		"results without a rule":              {"w444f", "answer-rules", "3 with the status 404"},
		"the same under a fault":              {"w(w444)wf", "answer-rules", "3 with the status 404"},
		"the same before the node serves":     {"w()444wf", "answer-rules", "3 with the status 404"},
		"the errors of an election":           {"wr" + many("5") + "rf", "", "20 with the status 503"},
		"errors while the cluster serves":     {"w" + many("r5") + "f", "error-rules", "20 with the status 503"},
		"errors while other requests succeed": {"r" + many("w5") + "rf", "error-rules", "20 with the status 503"},
		"an operation that never has a match": {many("w5"), "error-rules", "20 with the status 503"},
	} {
		run := &rundir.Run{Facts: rundir.Facts{Nodes: []string{"n1", "n2"}}, History: &histories.History{Events: spelled(c.history)}}
		j := &rundir.Judgement{Results: []checkers.Result{{Checker: "linearizability", Verdict: checkers.Valid}}}
		tried := newTrial(t.Context(), run, timeline.New(run.History.Events, nil, nil, nil), Options{HasSystemFile: true})
		tried.addMissing(j)
		Conclude(j)
		tried.addCaveats(j)
		notes := strings.Join(j.Notes, "; ")
		if strings.Join(j.Missing, " ") != c.missing || (j.Status == rundir.StatusValid) != (c.missing == "") ||
			!strings.Contains(notes, c.note) || (notes == "") != (c.note == "") {
			t.Errorf("%s: %s, missing %q, notes %q", name, j.Verdict, j.Missing, notes)
		}
	}
}

func TestOnlyARunWithoutAViolationLacksSomething(t *testing.T) {
	run := &rundir.Run{Facts: rundir.Facts{Failures: []rundir.Problem{{Kind: rundir.NodeFailed}}}, History: new(histories.History)}
	for verdict, want := range map[checkers.Verdict]string{checkers.Unknown: "formed recovery", checkers.Invalid: ""} {
		j := &rundir.Judgement{Results: []checkers.Result{{Checker: "liveness", Verdict: verdict}}}
		newTrial(t.Context(), run, timeline.New(run.History.Events, nil, nil, nil), Options{}).addMissing(j)
		if got := strings.Join(j.Missing, " "); got != want {
			t.Errorf("%s: %q", verdict, got)
		}
	}
}
