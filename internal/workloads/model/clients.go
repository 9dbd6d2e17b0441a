package model

import (
	"encoding/json/jsontext"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"go.starlark.net/lib/json"
	"go.starlark.net/starlark"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// This file lets the model choose the requests of the clients.

// wish is the request that the model has chosen. A tuple holds it, because the model only has to return it.
type wish struct {
	starlark.Tuple
	name string
	args jsontext.Value
	// given has the names of the arguments.
	given []string
	wait  time.Duration
}

// Type is "request".
func (wish) Type() string { return "request" }

// maxWait bounds the pause before a request.
const maxWait = time.Hour

func request(c *call, arguments starlark.Tuple, named []starlark.Tuple) (starlark.Value, error) {
	var w wish
	if err := starlark.UnpackPositionalArgs("request", arguments, nil, 1, &w.name); err != nil {
		return nil, err
	}
	args := starlark.NewDict(len(named))
	for _, pair := range named {
		name, _ := starlark.AsString(pair[0])
		if name != "wait" {
			_ = args.SetKey(pair[0], pair[1]) // A string is a valid key.
			w.given = append(w.given, name)
			continue
		}
		seconds, isNumber := starlark.AsFloat(pair[1])
		if !isNumber || !(0 <= seconds && seconds <= maxWait.Seconds()) {
			return nil, fmt.Errorf("request: wait is %s: want seconds, up to %.0f", pair[1], maxWait.Seconds())
		}
		w.wait = time.Duration(seconds * float64(time.Second))
	}
	if args.Len() == 0 {
		return w, nil
	}
	encoded, err := starlark.Call(c.thread, json.Module.Members["encode"], starlark.Tuple{args}, nil)
	text, _ := starlark.AsString(encoded)
	w.args = jsontext.Value(text)
	return w, err
}

// choose returns the next request of a client, given its earlier operations on the key.
func (w *Workload) choose(earlier starlark.Tuple, random *rand.Rand) (wish, error) {
	m := w.model
	if m.next == nil {
		return wish{name: w.names[random.IntN(len(w.names))]}, nil
	}
	returned, err := starlark.Call(newCall(random).thread, m.next, starlark.Tuple{earlier}, nil)
	if err != nil {
		return wish{}, m.withLine(err)
	}
	chosen, isWish := returned.(wish)
	if !isWish {
		return wish{}, fmt.Errorf("%s: %s returns %s: want a value such as request(%q)", lineOf(m.next), nextName,
			returned, w.names[0])
	}
	r, exists := w.requests[chosen.name]
	if !exists {
		return wish{}, fmt.Errorf("%s: %s chooses the unknown request %q; %s", lineOf(m.next), nextName, chosen.name,
			mistakes.Suggest(chosen.name, w.names))
	}
	for _, needed := range r.Needs {
		if !slices.Contains(chosen.given, needed) {
			return wish{}, fmt.Errorf("%s: the request %s needs a value, as in request(%[2]q, %s = 1)", lineOf(m.next),
				r.Name, needed)
		}
	}
	return chosen, nil
}

const (
	// firstValue keeps the values apart from the small numbers that a server gives out itself.
	firstValue = 100_001
	// finalValue is the value of a final request that is a change.
	finalValue = 1_400_000_000
	// maxFinalKeys limits the keys that get the final requests.
	maxFinalKeys = 40
	// roomPoll is how long a client waits at most for the open changes of its key.
	roomPoll = 100 * time.Millisecond
)

// NewGenerator returns the generator of a run.
func (w *Workload) NewGenerator(seed uint64, threads int) workloads.Generator {
	return &generator{
		Workload: w, dice: rolling.NewDice(seed, threads), keys: newKeys(threads), nextValue: firstValue,
		planned: make(map[int]*planned), open: make(map[int]*planned), thread: new(starlark.Thread),
	}
}

type generator struct {
	*Workload
	dice      rolling.Dice
	keys      *keys
	nextValue int64
	// planned has the requests that wait for their time by thread, and open has those that were sent by process.
	planned, open map[int]*planned
	hasFailed     bool
	thread        *starlark.Thread
}

// planned is the next request of a thread.
type planned struct {
	wish
	thread int
	key    *key
	due    time.Duration
}

// Next asks the model. If that fails, the history gets its error, and the clients stop.
func (g *generator) Next(now workloads.Moment) workloads.Step {
	if g.hasFailed {
		return workloads.End()
	}
	p := g.planned[now.Thread]
	if p == nil || p.key.unknown >= maxUnknown {
		k := g.keys.of(now.Thread)
		chosen, err := g.choose(k.earlier[now.Thread], g.dice[now.Thread])
		if err != nil {
			g.hasFailed = true
			mistake := histories.Exchange{Mistake: err.Error()}
			return workloads.Perform(workloads.Op{F: declared.Read, Key: keyscan.ReadyKey, Value: mistake.AsValue()})
		}
		p = &planned{wish: chosen, thread: now.Thread, key: k, due: now.Now + chosen.wait}
		g.planned[now.Thread] = p
	}
	if now.Now < p.due {
		return workloads.Sleep(p.due)
	}
	if !g.requests[p.name].IsRead {
		if !p.key.hasRoom() {
			return workloads.WaitAtMost(now.Now + roomPoll)
		}
		p.key.open++
	}
	delete(g.planned, now.Thread)
	g.open[now.Process] = p
	g.nextValue++
	return workloads.Perform(operationOf(g.requests[p.name], p.key.name, g.nextValue, p.args))
}

// Completed shows an operation to the later choices of its client.
func (g *generator) Completed(op histories.Operation) {
	p := g.open[op.Process]
	if p == nil {
		return
	}
	delete(g.open, op.Process)
	if g.model.next != nil {
		done := view{operation: newOperation(&op, exchangeOf(&op), g.thread)}
		p.key.earlier[p.thread] = append(p.key.earlier[p.thread], done)
	}
	g.keys.note(p.thread, p.key, &op, g.dice[p.thread])
}

// Final returns the final requests for the latest keys. Without any, a probe shows whether a node has recovered.
func (g *generator) Final() (all []workloads.Op) {
	for _, key := range g.keys.latest(maxFinalKeys) {
		for _, name := range g.model.final {
			all = append(all, operationOf(g.requests[name], key, finalValue, nil))
		}
	}
	if len(all) == 0 {
		all = append(all, workloads.Op{F: declared.Read, Key: keyscan.ReadyKey})
	}
	for i := range all {
		all[i].Final = true
	}
	return all
}
