package workloads_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// exchange is an example of docs/client-programs.md.
type exchange struct{ requests, answers []string }

func documentedExchanges(t *testing.T) (all []exchange) {
	t.Helper()
	page, err := os.ReadFile("../docs/client-programs.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?s)```text\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		var e exchange
		for line := range strings.Lines(block[1]) {
			request, answer, _ := strings.Cut(line, "→")
			e.requests = append(e.requests, strings.TrimSpace(request))
			e.answers = append(e.answers, strings.TrimSpace(answer))
		}
		all = append(all, e)
	}
	return all
}

type oneNode struct{ clusters.Cluster }

func (oneNode) Nodes() []string            { return []string{"n1"} }
func (oneNode) Dial(_, _, _ string) string { return "127.0.0.1:1" }
func (oneNode) Listen(_, _ string) string  { return "127.0.0.1:1" }

// answering returns a client whose program gives these answers, and the file in which it keeps its requests.
func answering(t *testing.T, workload string, answers []string) (systems.KV, string) {
	t.Helper()
	const script = `echo ready; for a; do read -r line; printf '%s\n' "$line" >>requests; printf '%s\n' "$a"; done`
	program, _ := json.Marshal(append([]string{"sh", "-c", script, "sh"}, answers...))
	dir := t.TempDir()
	spec, err := command.Parse("x.yaml", fmt.Appendf(nil,
		"{name: x, ports: {client: {number: 1}}, start: [x], client: {program: %s, workloads: [%s]}}", program, workload), dir)
	if err != nil {
		t.Fatal(err)
	}
	system, err := command.New(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	client, err := system.Open(oneNode{}, "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	return client, filepath.Join(dir, "requests")
}

func newWorkload(t *testing.T, name string) workloads.Workload {
	t.Helper()
	w, err := load.Workloads[name](load.Options{Nodes: []string{"n1"}, Keys: 2, OpsPerKey: 100})
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// replay performs the operations of an example, and returns its workload and its history.
func replay(t *testing.T, e exchange) (workloads.Workload, []histories.Event) {
	t.Helper()
	first := struct{ Workload string }{register.Usual}
	if err := json.Unmarshal([]byte(e.requests[0]), &first); err != nil {
		t.Fatal(err)
	}
	w := newWorkload(t, first.Workload)
	client, log := answering(t, first.Workload, e.answers)
	var history []histories.Event
	for _, request := range e.requests {
		var op workloads.Op
		if err := json.Unmarshal([]byte(request), &op); err != nil {
			t.Fatal(err)
		}
		ctx := t.Context()
		if word, _ := op.Value.Int(); histories.IsWord(word) {
			text, _ := histories.TextOf(word)
			value, _ := payload.Decode(strings.Split(text, "_")[0])
			op.Value = histories.Int(value)
			ctx = payload.WithExactSize(ctx, len(text))
		}
		reply, err := workloads.PerformWith(ctx, w, client, op)
		if histories.Outcome(err) == histories.Info {
			t.Errorf("%s: %v", request, err)
		}
		invoke := histories.Event{F: op.F, Key: op.Key, Value: op.Value, Stale: op.Stale, Node: "n1"}
		for _, event := range []histories.Event{invoke, histories.Completion(invoke, reply, err)} {
			event.Index, event.Time = len(history), time.Duration(len(history))*time.Millisecond
			history = append(history, event)
		}
	}
	if sent, _ := os.ReadFile(log); string(sent) != strings.Join(e.requests, "\n")+"\n" {
		t.Errorf("the program gets\n%sbut the page has\n%s", sent, strings.Join(e.requests, "\n"))
	}
	return w, history
}

// The page is true if a program gets exactly its requests, the checkers accept its answers, and no workload has an
// operation that it lacks.
func TestThePageOnClientProgramsHasEveryOperationAsAProgramGetsIt(t *testing.T) {
	shown := make(map[string][]histories.Operation)
	for _, e := range documentedExchanges(t) {
		w, history := replay(t, e)
		for _, r := range judging.JudgeAll(t.Context(), &checkers.Run{History: history}, w.Checkers(checkers.Limits{})) {
			if r.Verdict == checkers.Invalid {
				t.Errorf("the example of %s: %s", w.Name(), r.Summary)
			}
		}
		shown[w.Name()] = append(shown[w.Name()], histories.Operations(history)...)
	}
	for _, name := range slices.Sorted(maps.Keys(load.Workloads)) {
		if name == "model" { // It sends the requests of an application, and cannot be made without them.
			continue
		}
		w := newWorkload(t, name)
		if _, is := w.(*register.Workload); is {
			name = register.Usual
		}
		if !slices.Contains([]string{"watch", "application", "pairs", "plain-lock"}, name) { // they have pages of their own
			requireAllOperations(t, w, shown[name])
		}
	}
}

// requireAllOperations runs a generator, and answers each operation like the examples of its kind in turn.
func requireAllOperations(t *testing.T, w workloads.Workload, examples []histories.Operation) {
	t.Helper()
	g := w.NewGenerator(1, 1)
	turns := make(map[string]int)
	answer := func(op workloads.Op) histories.Operation {
		same := slices.DeleteFunc(slices.Clone(examples), func(e histories.Operation) bool { return e.F != op.F })
		if len(same) == 0 {
			t.Fatalf("the page has no example of %s in the workload %s", op.F, w.Name())
		}
		turns[op.F]++
		return same[turns[op.F]%len(same)]
	}
	for i := range 1000 {
		if op, performs := g.Next(workloads.Moment{Now: time.Duration(i) * time.Second}).Op(); performs {
			g.Completed(answer(op))
		}
	}
	for _, op := range g.Final() {
		answer(op)
	}
	for _, e := range examples {
		if turns[e.F] == 0 && w.Name() != register.Contention {
			t.Errorf("the workload %s has no operation %s", w.Name(), e.F)
		}
	}
}

func TestAnAnswerOfTheWrongTypeIsIndeterminateInsteadOfAViolation(t *testing.T) {
	send := histories.Micros(histories.Micro{F: "send", Key: "1", Value: histories.Int(5)})
	for _, c := range []struct {
		workload   string
		op         workloads.Op
		value, say string
	}{
		{"register", workloads.Op{F: "read"}, "[1]", "want a number"},
		{"bank", workloads.Op{F: "read"}, "500", "want a list of numbers"},
		{"ranges", workloads.Op{F: "range", Value: histories.Ints(0, 1)}, "[1]", "want a list of [name, key, value]"},
		{"kafka", workloads.Op{F: "send", Value: send}, `[["send","1",5]]`, `want [["send","1",[OFFSET,5]]]`},
	} {
		client, _ := answering(t, c.workload, []string{`{"id":1,"type":"ok","value":` + c.value + `}`})
		_, err := workloads.PerformWith(t.Context(), newWorkload(t, c.workload), client, c.op)
		if histories.Outcome(err) != histories.Info || !strings.Contains(err.Error(), c.say) {
			t.Errorf("%s: %v", c.workload, err)
		}
	}
}
