package model

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/workloads"
)

var queueRequests = []declared.Request{
	{Name: "enqueue", UsesKey: true, UsesValue: true},
	{Name: "dequeue", UsesKey: true},
	{Name: "ack", UsesKey: true, Needs: []string{"message"}},
	{Name: "nack", UsesKey: true, Needs: []string{"message"}},
}

func newWorkload(t *testing.T, text string, requests []declared.Request) *Workload {
	t.Helper()
	w, err := New(declared.Source{File: "m.star", Text: text}, requests)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// broker is a queue in which no time passes, so a delivered message stays hidden. It loses all answers while it is
// down.
type broker struct {
	ready  map[string][]string
	isDown bool
}

func (b *broker) SendWith(
	_ context.Context, name, key string, value int64, args map[string]jsontext.Value,
) (declared.Answer, error) {
	answer := declared.Answer{Found: true}
	switch ready := b.ready[key]; {
	case b.isDown:
		return answer, errors.New("timeout")
	case name == "enqueue":
		b.ready[key] = append(ready, fmt.Sprint(value))
	case name == "nack":
		b.ready[key] = append(ready, string(args["message"]))
	case name == "dequeue" && len(ready) == 0:
		answer.Found = false
	case name == "dequeue":
		answer.Data = fmt.Appendf(nil, "{\"result\": %s}\n", ready[0])
		b.ready[key] = ready[1:]
	}
	return answer, nil
}

// drive returns the history of three clients that take turns. The broker is down for the operations 100 to 119.
func drive(t *testing.T, w *Workload, operations int) (events []histories.Event) {
	b := &broker{ready: make(map[string][]string)}
	generator := w.NewGenerator(1, clientsPerTeam)
	for i := range operations {
		now := workloads.Moment{Now: time.Duration(i) * time.Millisecond, Thread: i % clientsPerTeam, Process: i}
		op, performs := generator.Next(now).Op()
		if !performs {
			break
		}
		b.isDown = 100 <= i && i < 120
		invoke := histories.Event{Index: len(events), Time: now.Now, Process: i, F: op.F, Key: op.Key, Value: op.Value}
		reply, err := w.Perform(t.Context(), b, op)
		done := histories.Completion(invoke, reply, err)
		done.Index = invoke.Index + 1
		done.Time = now.Now
		events = append(events, invoke, done)
		generator.Completed(histories.OperationOf(invoke, done))
	}
	return events
}

func TestClientsUseTheirAnswersAndReturnToTheirKeyAfterAnOutage(t *testing.T) {
	w := newWorkload(t, example(t, "queue"), queueRequests)
	history := drive(t, w, 400)
	if r := (Checker{Model: w.model}).Check(t.Context(), &checkers.Run{History: history}); r.Verdict != checkers.Valid {
		t.Error(r.Summary)
	}
	all := histories.Operations(history)
	acks := 0
	for i := range all {
		if x := exchangeOf(&all[i]); x.Request == "ack" && all[i].Key == all[i-clientsPerTeam].Key {
			acks++
			before := exchangeOf(&all[i-clientsPerTeam])
			if want := strings.Replace(string(before.Answer), "result", "message", 1); string(x.Args) != want {
				t.Errorf("%s follows %s", x, before)
			}
		}
	}
	if acks < 20 {
		t.Errorf("the clients sent %d acknowledgements", acks)
	}
	if all[99].Key != all[121].Key || all[99].Key == all[110].Key {
		t.Errorf("the keys before, in and after the outage are %s, %s and %s", all[99].Key, all[110].Key, all[121].Key)
	}
}

func TestAnErrorInTheChoiceOfARequestReachesTheChecker(t *testing.T) {
	for choice, want := range map[string]string{
		`request("enqeue")`: `unknown request "enqeue"`,
		`request("ack")`:    `as in request("ack", message = 1)`,
		`"enqueue"`:         `want a value such as request("ack")`,
		`earlier[5]`:        "m.star:29: ",
	} {
		text := strings.Replace(example(t, "queue"), `request(choose(["enqueue", "dequeue", "dequeue"]))`, choice, 1)
		w := newWorkload(t, text, queueRequests)
		r := Checker{Model: w.model}.Check(t.Context(), &checkers.Run{History: drive(t, w, 10)})
		if r.Verdict != checkers.Unknown || !strings.Contains(r.Mistake, want) {
			t.Errorf("%s: %s: %s; want %q", choice, r.Verdict, r.Summary, want)
		}
	}
}

func TestAModelMustFitTheRequestsOfItsFile(t *testing.T) {
	queue := example(t, "queue")
	keyless := append([]declared.Request{{Name: "enqueue"}}, queueRequests[1:]...)
	for _, c := range []struct {
		text     string
		requests []declared.Request
		want     string
	}{
		{queue, append(queueRequests[:4:4], declared.Request{Name: "purge-all", UsesKey: true}), "def purge_all(state, op)"},
		{queue, keyless, "enqueue must have {{.Key}}"},
		{strings.Replace(queue, "def next_request", "def next", 1), queueRequests, "add a function next_request"},
		{strings.Replace(queue, `["dequeue"]`, `["ack"]`, 1), queueRequests, `final has "ack"`},
	} {
		if _, err := New(declared.Source{File: "m.star", Text: c.text}, c.requests); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("the error is %v, want %q", err, c.want)
		}
	}
}

func TestOnlyAModelThatChecksAnswersRefusesChangedOnes(t *testing.T) {
	queue := example(t, "queue")
	for text, refuses := range map[string]bool{queue: true, strings.ReplaceAll(queue, "require(", "require(True or "): false} {
		w := newWorkload(t, text, queueRequests)
		s := w.SensitivityIn(t.Context(), drive(t, w, 60))["dequeue"]
		if s.Tried == 0 || s.Refused > 0 != refuses {
			t.Errorf("the model has refused %d of %d answers, want some: %t", s.Refused, s.Tried, refuses)
		}
	}
}

func TestScriptsUseAModelOnlyIfItsFinalRequestShowsAChange(t *testing.T) {
	marking := newWorkload(t, example(t, "queue"), queueRequests).Marking()
	if marking.IsBlind || !marking.ReadChanges || !strings.Contains(marking.Write("k1", 5).Value.String(), "enqueue") {
		t.Errorf("the marking of the queue is %+v", marking)
	}
	login := declared.Request{Name: "login", UsesKey: true, UsesValue: true}
	total := declared.Request{Name: "total", UsesKey: true, IsRead: true}
	if !newWorkload(t, example(t, "sessions"), []declared.Request{login, total}).Marking().IsBlind {
		t.Error("the total is said to show a login")
	}
	lease := example(t, "lease")
	for text, isBlind := range map[string]bool{lease: true, strings.Replace(lease, "LEASE = 2", "LEASE = 60", 1): false} {
		if newWorkload(t, text, []declared.Request{{Name: "acquire", UsesKey: true}}).Marking().IsBlind != isBlind {
			t.Errorf("%.10s: want a blind marking: %t", text, isBlind)
		}
	}
}
