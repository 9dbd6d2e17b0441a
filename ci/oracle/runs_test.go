package oracle

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// run is the evidence of a test, together with what its system file says.
type run struct {
	workload workload
	// truth has the answers that the system gave, and recorded those fields of them that the adapter has reported.
	truth, recorded history
	events          []histories.Event // besides those of the recorded operations
	logs, traces    map[string]string // the contents, by node
	facts           rundir.Facts
	options         verdict.Options
}

const recoveryLimit = 5 * time.Second

// newRun returns a run whose adapter reports no optional field, and whose system file has no optional key.
func newRun(w *workload, truth history) *run {
	r := &run{
		workload: *w, truth: truth, logs: make(map[string]string), traces: make(map[string]string),
		facts:   rundir.Facts{Nodes: nodes, Ended: time.Unix(100, 0), LeaderUnreported: true},
		options: verdict.Options{HasSystemFile: true, RecoveryLimit: recoveryLimit},
	}
	for _, op := range truth {
		plain := *op
		plain.answer = answer{outcome: op.outcome}
		if op.outcome == ok || op.f == "watch" {
			plain.value = op.value
			plain.hasFound = op.hasFound
		}
		if op.outcome == ok && (w.name == "watch" || op.f == "acquire" || op.f == "steal") {
			plain.revision = op.revision
		}
		r.recorded = append(r.recorded, &plain)
	}
	return r
}

// observe records an event of the observer at a second.
func (r *run) observe(second float64, e histories.Event) {
	e.Time = time.Duration(second * float64(time.Second))
	e.Process = histories.Observer
	e.Type = histories.Info
	r.events = append(r.events, e)
}

func (r *run) status(second float64, node string, status histories.Status) {
	r.facts.LeaderUnreported = false
	r.observe(second, histories.Event{F: "status", Node: node, Status: &status})
}

// timeOut records reads on a node that get no answer, one for each second in a period.
func (r *run) timeOut(node string, from, to int, isFinal bool) {
	for second := from; second < to; second++ {
		invoke := histories.Event{
			Time: time.Duration(second) * time.Second, Process: 10_000 + len(r.events), F: "read", Key: "other", Node: node,
			Final: isFinal,
		}
		end := histories.Completion(invoke, histories.Reply{}, os.ErrDeadlineExceeded)
		end.Time = invoke.Time + time.Second
		r.events = append(r.events, invoke, end)
	}
}

// fault records a fault on a node that lasts for a period.
func (r *run) fault(name, node string, from, to time.Duration) {
	at := map[histories.Phase]time.Duration{
		histories.Inject: from, histories.TookEffect: from + tick, histories.Heal: to, histories.Healed: to + tick,
	}
	for phase, when := range at {
		r.events = append(r.events, histories.Event{
			Time: when, Process: histories.Nemesis, Type: histories.Info, F: name,
			Fault: &histories.Fault{ID: 1, Name: name, Phase: phase, Nodes: []string{node}},
		})
	}
	r.facts.Planned++
}

// trace returns the trace of a node that starts empty, and then has some events, which lack the common fields.
func trace(node string, events ...string) string {
	var lines strings.Builder
	boot := `"ev":"boot","conf":{"voters":["n1","n2","n3"]}`
	for i, event := range append([]string{boot}, events...) {
		at := time.Duration(i+1) * time.Second
		fmt.Fprintf(&lines, `{"seq":%d,"inc":1,"time":%d,"node":%q,%s}`+"\n", i+1, at.Nanoseconds(), node, event)
	}
	return lines.String()
}

// votes returns the events with which a node votes for a candidate in a term.
func votes(candidate string, term int) []string {
	return []string{
		fmt.Sprintf(`"ev":"term","t":%d`, term),
		fmt.Sprintf(`"ev":"votePersist","t":%d,"cand":%q`, term, candidate),
		fmt.Sprintf(`"ev":"voteSend","t":%d,"to":%q,"granted":true,"candLast":{"t":0,"i":0}`, term, candidate),
	}
}

// wins returns the events with which a node becomes the leader of term 1 by some votes.
func wins(node, voters string) []string {
	leader := `"ev":"leader","t":1,"conf":{"voters":["n1","n2","n3"]},"voters":[` + voters + `]`
	return slices.Concat([]string{`"ev":"campaign","t":1`}, votes(node, 1), []string{leader})
}

// correctTraces returns traces in which n1 is elected, and commits an entry.
func correctTraces() map[string]string {
	stores := []string{
		`"ev":"append","i":1,"t":1,"h":"00000000000000aa"`, `"ev":"persist","uptoIdx":1,"uptoTerm":1,"t":1,"vote":"n1"`,
	}
	follows := slices.Concat(votes("n1", 1), stores, []string{`"ev":"ackSend","to":"n1","t":1,"i":1`})
	leads := slices.Concat(wins("n1", `"n1","n2"`), stores, []string{`"ev":"commit","i":1,"role":"leader","t":1`})
	return map[string]string{"n1": trace("n1", leads...), "n2": trace("n2", follows...), "n3": trace("n3", follows...)}
}

var (
	leaderLine = regexp.MustCompile(`leads term (\d+)`)
	roleLine   = regexp.MustCompile(`term (?P<term>\d+): became (?P<role>\w+)`)
	voteLine   = regexp.MustCompile(`term (?P<term>\d+): voted for (?P<candidate>\S+)`)
	applyLine  = regexp.MustCompile(`applied (?P<index>\d+) digest (?P<digest>\w+)`)
)

// judge gives verdicts on runs. It writes each content of a file only once.
type judge struct {
	t     *testing.T
	dir   string
	paths map[string]string // by content
}

func newJudge(t *testing.T) *judge {
	return &judge{t: t, dir: t.TempDir(), paths: make(map[string]string)}
}

func (j *judge) files(contents map[string]string) map[string]string {
	paths := make(map[string]string)
	for node, content := range contents {
		if j.paths[content] == "" {
			j.paths[content] = filepath.Join(j.dir, fmt.Sprint(len(j.paths)))
			if err := os.WriteFile(j.paths[content], []byte(content), 0o600); err != nil {
				j.t.Fatal(err)
			}
		}
		paths[node] = j.paths[content]
	}
	return paths
}

func (j *judge) verdictOn(r *run) *rundir.Judgement {
	options := r.options
	options.Workload = r.workload.checkers(j.t)
	return verdict.Judge(j.t.Context(), &rundir.Run{
		Facts: r.facts, Logs: j.files(r.logs), Traces: j.files(r.traces),
		History: &histories.History{
			Header: histories.Header{Started: time.Unix(0, 0)}, Events: inOrder(append(r.recorded.events(), r.events...)),
		},
	}, options)
}

// answers replaces the operations of a run. Each of them follows the one before, unless it has times of its own.
func (r *run) answers(all ...*operation) {
	for i, op := range all {
		op.node = nodes[op.thread]
		op.call = cmp.Or(op.call, 10*i+1)
		op.end = cmp.Or(op.end, op.call+5)
	}
	history(all).numberProcesses()
	*r = *newRun(&r.workload, all)
}

func write(key string, value, revision int64) *operation {
	return &operation{f: "write", key: key, input: histories.Int(value), outcome: ok, revision: revision}
}

func anyOperation(*operation) bool { return true }

// violations add a violation to a correct run of registers, with the evidence that it needs and no more.
var violations = map[string]func(*run){
	"a swap that is refused in vain": func(r *run) {
		found := answer{outcome: refused, value: histories.Int(1), hasFound: true, revision: 10}
		r.answers(write("k1", 1, 10), &operation{f: "cas", key: "k1", input: histories.Ints(1, 2), answer: found})
	},
	"a write with two revisions": func(r *run) {
		early := answer{outcome: ok, value: histories.Int(1), revision: 10}
		r.answers(write("k1", 1, 20), &operation{thread: 1, f: "read", key: "k1", call: 2, end: 3, answer: early})
		reportRevisions(anyOperation)(r)
	},
	"revisions that go back between keys": func(r *run) {
		r.answers(write("k1", 1, 20), write("k2", 1, 10))
		reportRevisions(anyOperation)(r)
	},
	"two leaders in statuses": func(r *run) {
		r.status(3, "n1", histories.Status{Up: true, Role: "leader", Term: 3})
		r.status(3, "n2", histories.Status{Up: true, Role: "leader", Term: 3})
	},
	"two leaders in logs": func(r *run) {
		r.options.LeaderLine = leaderLine
		r.logs["n1"] = "leads term 3\n"
		r.logs["n2"] = "leads term 3\n"
	},
	"two leaders in traces": func(r *run) {
		r.traces["n1"] = trace("n1", wins("n1", `"n1","n3"`)...)
		r.traces["n2"] = trace("n2", wins("n2", `"n2","n3"`)...)
	},
	"a leader without a quorum": func(r *run) {
		r.traces = map[string]string{"n1": trace("n1", wins("n1", `"n1"`)...), "n2": trace("n2"), "n3": trace("n3")}
	},
	"two votes in a trace": func(r *run) { r.traces["n3"] = trace("n3", append(votes("n1", 1), votes("n2", 1)...)...) },
	"two votes in a log": func(r *run) {
		r.options.VoteLine = voteLine
		r.logs["n3"] = "term 4: voted for n1\nterm 4: voted for n2\n"
	},
	"two entries at an index": func(r *run) {
		r.options.ApplyLine = applyLine
		r.logs["n1"] = "applied 7 digest a\n"
		r.logs["n2"] = "applied 7 digest b\n"
	},
	"a term that decreases": func(r *run) {
		r.status(3, "n2", histories.Status{Up: true, Role: "follower", Term: 5, Loose: true})
		r.status(6, "n2", histories.Status{Up: true, Role: "follower", Term: 4, Loose: true})
	},
	"a commit without a quorum": func(r *run) {
		r.observe(4, histories.Event{F: "suspicion", Key: "I9", Node: "n1", Since: 3 * time.Second, Error: "n1 is alone"})
		r.observe(9, histories.Event{F: "statuses", Key: "indexes-checked", Value: histories.Int(50)})
	},
	"different states": func(r *run) {
		r.facts.States = true
		for i, node := range nodes {
			state := &histories.State{At: 9, Parts: map[string]string{"content": fmt.Sprint(i / 2)}}
			r.observe(9, histories.Event{F: "state", Node: node, State: state})
		}
	},
	"an exit": func(r *run) {
		r.observe(3, histories.Event{F: histories.Exited, Node: "n2", Error: "exit status 1", Exit: &histories.Exit{Code: 1}})
	},
	"a panic in a log": func(r *run) {
		r.logs["n2"] = "panic: runtime error: index out of range [3] with length 3\n\ngoroutine 7 [running]:\nmain.apply()\n"
	},
	"a data race": func(r *run) {
		r.logs["n2"] = "==================\nWARNING: DATA RACE\nWrite at 0x1 by goroutine 7:\n"
	},
	"no write after healing": func(r *run) {
		r.observe(9, histories.Event{
			F: histories.Probed, Key: histories.WriteHealed, Since: 3 * time.Second, Error: "timeout",
		})
	},
	"a node that does not recover": func(r *run) { r.timeOut("n3", 2, 12, true) },
	"a quorum that does not serve": func(r *run) {
		r.options.QuorumServes = &service.QuorumServes{Bound: 3 * time.Second}
		r.truth = r.truth.where(func(op *operation) bool { return !op.isFinal }) // the fault must come before them
		r.recorded = r.recorded[:len(r.truth)]
		r.fault("pause", "n3", 2*time.Second, 12*time.Second)
		for _, node := range nodes {
			r.timeOut(node, 3, 11, false)
		}
	},
}

// addMissing adds the contents of the nodes that have none yet.
func addMissing(contents, more map[string]string) {
	maps.Copy(more, contents)
	maps.Copy(contents, more)
}
