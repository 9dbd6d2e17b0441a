package jepsen

import (
	"bufio"
	"fmt"
	"io"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
)

// Write writes a history, one operation per line. If it has keys, values are [key value], as in
// jepsen.independent. Fields that Jepsen does not have get keys of their own: :node, :stale, :final,
// :refused, :revision. For the nemesis, it writes the fault and its phase; it omits the events of the
// observer. Transfers and balances are maps, as in jepsen.tests.bank, and sends and polls are those of
// jepsen.tests.kafka.
func Write(w io.Writer, events []histories.Event) error {
	keyed, bank := false, false
	for i := range events {
		bank = bank || events[i].F == "transfer"
		keyed = keyed || events[i].Process >= 0 && events[i].Key != ""
	}
	out := bufio.NewWriter(w)
	index, numberOf := int64(0), processNumbers(events)
	for i := range events {
		e := events[i]
		if e.Process == histories.Observer {
			continue
		}
		e.Process = numberOf(e.Process)
		line := formOf(&e, index, keyed, bank).Append(nil)
		index++
		if _, err := out.Write(append(line, '\n')); err != nil {
			return fmt.Errorf("write a Jepsen history: %w", err)
		}
	}
	if err := out.Flush(); err != nil {
		return fmt.Errorf("write a Jepsen history: %w", err)
	}
	return nil
}

// processNumbers returns a function that gives the processes from maxProcess on, which [Read] makes up but does not
// accept, the lowest numbers that the history does not use.
func processNumbers(events []histories.Event) func(process int) int {
	numbers, next := make(map[int]int), 0
	for i := range events {
		numbers[events[i].Process] = events[i].Process
	}
	return func(process int) int {
		for ; numbers[process] >= maxProcess; next++ {
			if _, used := numbers[next]; !used {
				numbers[process] = next
			}
		}
		return numbers[process]
	}
}

func formOf(e *histories.Event, index int64, keyed, bank bool) edn.Value {
	form := edn.Value{Kind: edn.Map}
	put := func(name string, v edn.Value) { form.Items = append(form.Items, edn.Key(name), v) }
	put("index", edn.Integer(index))
	put("time", edn.Integer(int64(e.Time)))
	put("type", edn.Key(e.Type.String()))
	if e.Process == histories.Nemesis {
		put("process", edn.Key("nemesis"))
		put("f", formOfName(e.F))
		if e.Fault != nil {
			put("value", edn.Text(fmt.Sprintf("%s %s", e.Fault.Phase, e.Fault.Detail)))
		}
		return form
	}
	put("process", edn.Integer(int64(e.Process)))
	put("f", formOfName(e.F))
	value := formOfValue(e.Value)
	if logs, offsets, is := logsOf(e); is {
		value, keyed = logs, false
		if len(offsets.Items) > 0 {
			put("offsets", offsets)
		}
	}
	if bank {
		value = accountsOf(e, value)
	}
	if keyed && e.F != "txn" {
		value = edn.Value{Kind: edn.Vector, Items: []edn.Value{edn.Text(e.Key), value}}
	}
	put("value", value)
	if e.Error != "" {
		put("error", edn.Text(e.Error))
	}
	if e.Node != "" {
		put("node", edn.Text(e.Node))
	}
	for _, f := range []struct {
		name string
		is   bool
	}{{"stale", e.Stale}, {"final", e.Final}, {"refused", e.Refused}} {
		if f.is {
			put(f.name, edn.Value{Kind: edn.Bool, Int: 1})
		}
	}
	if e.Revision != 0 {
		put("revision", edn.Integer(e.Revision))
	}
	return form
}

var keywordName = lazy.Compile(`^[\pL\d.*+!_?$%&=<>-][\pL\d.*+!_?$%&=<>:#'/-]*$`)

// formOfName returns the name of an operation as a keyword. A name that cannot be one, for example because it is empty
// or has a space, becomes a string.
func formOfName(name string) edn.Value {
	if keywordName.MatchString(name) {
		return edn.Key(name)
	}
	return edn.Text(name)
}

// accountsOf returns the value of an operation on a bank as in jepsen.tests.bank: see transfer and balances.
func accountsOf(e *histories.Event, value edn.Value) edn.Value {
	form := edn.Value{Kind: edn.Map}
	switch {
	case e.F == "transfer" && len(value.Items) == 3:
		for i, name := range []string{"from", "to", "amount"} {
			form.Items = append(form.Items, edn.Key(name), value.Items[i])
		}
	case e.F == "read" && value.Kind == edn.Vector:
		for account, balance := range value.Items {
			form.Items = append(form.Items, edn.Integer(int64(account)), balance)
		}
	default:
		return value
	}
	return form
}

func formOfValue(v histories.Value) edn.Value {
	if n, is := v.Int(); is {
		return formOfInteger(n)
	}
	list := edn.Value{Kind: edn.Vector}
	if integers, is := v.Ints(); is {
		for _, n := range integers {
			list.Items = append(list.Items, formOfInteger(n))
		}
		return list
	}
	if micros, is := v.Micros(); is {
		for _, m := range micros {
			step := edn.Value{Kind: edn.Vector, Items: []edn.Value{formOfName(m.F), edn.Text(m.Key), formOfValue(m.Value)}}
			if m.Revision != 0 {
				step.Items = append(step.Items, edn.Integer(m.Revision))
			}
			list.Items = append(list.Items, step)
		}
		return list
	}
	if !v.IsNil() {
		return edn.Text(v.String()) // It is an exchange.
	}
	return edn.Value{}
}

// formOfInteger returns an integer, or the text that it represents.
func formOfInteger(n int64) edn.Value {
	if text, is := histories.TextOf(n); is {
		return edn.Text(text)
	}
	return edn.Integer(n)
}
