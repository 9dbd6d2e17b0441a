package jepsen

import (
	"cmp"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
)

// In jepsen.tests.kafka, a transaction has [:send key message], which becomes [:send key [offset message]], and
// [:poll], which becomes [:poll {key [[offset message] ...]}]. Here, a poll is a micro-operation for each message, and
// one without a key before it returned. The offset of a send may be nil: then only the message remains.
//
// An assignment with :seek-to-beginning? gives its keys the offset 0, and each key in the :rebalance-log of a
// completion becomes a micro-operation "rebalance".
//
// Write adds what Jepsen does not record. :offsets has those from which an invocation polls, or those committed when
// keys were assigned. A key without messages in the result was polled to its end.

// pollOf reports whether a micro-operation polls all assigned keys.
func pollOf(step *edn.Value) bool {
	return step.Sequence() && len(step.Items) > 0 && step.Items[0].Text == "poll" &&
		(len(step.Items) == 1 || step.Items[1].Kind == edn.Map)
}

func (c *converter) polled(step *edn.Value) (micros []histories.Micro) {
	if len(step.Items) == 1 {
		return []histories.Micro{{F: "poll"}}
	}
	logs := step.Items[1].Items
	for i := 0; i+1 < len(logs); i += 2 {
		if len(logs[i+1].Items) == 0 {
			micros = append(micros, histories.Micro{F: "poll", Key: edn.Name(&logs[i])})
		}
		messages := logs[i+1].Items
		if logs[i+1].Kind == edn.Set { // it does not show in which order they came
			messages = slices.SortedFunc(slices.Values(messages), byOffset)
		}
		for at := range messages {
			micros = append(micros, histories.Micro{F: "poll", Key: edn.Name(&logs[i]), Value: c.value(&messages[at])})
		}
	}
	return micros
}

func byOffset(a, b edn.Value) int {
	if pair(&a) && pair(&b) {
		return cmp.Compare(a.Items[0].Int, b.Items[0].Int)
	}
	return 0
}

// hasOffsets reports whether a value has a message that was sent or polled at an offset.
func hasOffsets(v histories.Value) bool {
	micros, _ := v.Micros()
	return slices.ContainsFunc(micros, func(m histories.Micro) bool {
		placed, _ := m.Value.Ints()
		return len(placed) == 2 && (m.F == "send" || m.F == "poll")
	})
}

// rebalancedIn returns the keys in a :rebalance-log, which is a list of maps with :keys.
func rebalancedIn(log *edn.Value) (names []string) {
	for _, event := range log.Items {
		keys, _ := event.Get("keys")
		for i := range keys.Items {
			names = append(names, edn.Name(&keys.Items[i]))
		}
	}
	return names
}

// withRebalances adds the keys that were rebalanced to the result of a transaction with these steps. A line of a log
// does not name them, so there it may have been any key between two polls.
func withRebalances(result histories.Value, o *op, steps *edn.Value) histories.Value {
	keys := o.rebalanced
	if o.logged && len(lists.Filter(steps.Items, func(step edn.Value) bool { return pollOf(&step) })) > 1 {
		keys = []string{""}
	}
	if len(keys) == 0 || !hasOffsets(result) {
		return result
	}
	micros, _ := result.Micros()
	for _, key := range keys {
		micros = append(micros, histories.Micro{F: "rebalance", Key: key})
	}
	return histories.Micros(micros...)
}

// assigned returns the keys that a process polls from now on.
func assigned(o *op, keys *edn.Value) histories.Value {
	offsets := &o.offsets
	micros := make([]histories.Micro, len(keys.Items))
	for i := range keys.Items {
		micros[i] = histories.Micro{F: o.F, Key: edn.Name(&keys.Items[i])}
		if o.rewinds {
			micros[i].Value = histories.Int(0)
		}
		for at := 0; at+1 < len(offsets.Items); at += 2 {
			if edn.Name(&offsets.Items[at]) == micros[i].Key {
				micros[i].Value = histories.Int(offsets.Items[at+1].Int)
			}
		}
	}
	return histories.Micros(micros...)
}

// pollsFrom returns the polls of an invocation with their offsets.
func pollsFrom(offsets *edn.Value) histories.Value {
	var micros []histories.Micro
	for i := 0; i+1 < len(offsets.Items); i += 2 {
		micros = append(micros, histories.Micro{
			F: "poll", Key: edn.Name(&offsets.Items[i]), Value: histories.Int(offsets.Items[i+1].Int),
		})
	}
	return histories.Micros(micros...)
}

// logsOf returns the value of an operation on logs as jepsen.tests.kafka has it, and its :offsets. It is not ok for
// other operations.
func logsOf(e *histories.Event) (value, offsets edn.Value, ok bool) {
	micros, _ := e.Value.Micros()
	value.Kind, offsets.Kind = edn.Vector, edn.Map
	hasResult := e.Type == histories.OK || hasOffsets(e.Value)
	var messages, ended edn.Value // of the polls since the last send
	flush := func() {
		for _, logs := range []edn.Value{messages, ended} {
			if logs.Kind == edn.Map {
				value.Items = append(value.Items, edn.Value{Kind: edn.Vector, Items: []edn.Value{edn.Key("poll"), logs}})
			}
		}
		messages, ended = edn.Value{}, edn.Value{}
	}
	foundNothing := e.F == "poll" && e.Type == histories.OK && len(micros) == 0
	if foundNothing {
		messages.Kind = edn.Map
	}
	for _, m := range micros {
		if _, one := m.Value.Int(); one && (m.F == "assign" || m.F == "poll" && e.Type == histories.Invoke) {
			offsets.Items = append(offsets.Items, edn.Text(m.Key), formOfValue(m.Value))
		}
		switch {
		case m.F == "assign" || m.F == "subscribe":
			value.Items = append(value.Items, edn.Text(m.Key))
		case m.F == "send":
			flush()
			value.Items = append(value.Items,
				edn.Value{Kind: edn.Vector, Items: []edn.Value{edn.Key("send"), edn.Text(m.Key), formOfValue(m.Value)}})
		case m.F != "poll":
			return value, offsets, false
		case !hasResult:
			messages = edn.Value{Kind: edn.Map} // written as [:poll]
		case m.Value.IsNil():
			addLog(&ended, m)
		default:
			addLog(&messages, m)
		}
	}
	flush()
	if !hasResult {
		for i := range value.Items {
			if step := &value.Items[i]; step.Kind == edn.Vector && step.Items[0].Text == "poll" {
				step.Items = step.Items[:1]
			}
		}
	}
	return value, offsets, len(micros) > 0 || foundNothing
}

// addLog adds a polled message, if it is one, to the log of its key.
func addLog(logs *edn.Value, m histories.Micro) {
	logs.Kind = edn.Map
	at := 0
	for at < len(logs.Items) && logs.Items[at].Text != m.Key {
		at += 2
	}
	if at == len(logs.Items) {
		logs.Items = append(logs.Items, edn.Text(m.Key), edn.Value{Kind: edn.Vector})
	}
	if !m.Value.IsNil() {
		logs.Items[at+1].Items = append(logs.Items[at+1].Items, formOfValue(m.Value))
	}
}
