// Package porcupinejson reads and writes histories in the form of Go programs that test with Porcupine:
// a JSON array of porcupine.Event, as encoding/json writes it.
//
//	[{"ClientId":0,"Kind":false,"Value":{"f":"write","key":"x","value":1},"Id":0},
//	 {"ClientId":0,"Kind":true,"Value":{"type":"ok","value":1},"Id":0}]
//
// The Value of an event is a [callValue] or a [returnValue]. The reader also accepts an array of porcupine.Operation
// with these values as Input and Output. A call without a return, or with one of type info, is
// indeterminate.
//
// Other tests have structs of their own as inputs and outputs. Those of Porcupine's examples, of MIT 6.5840 and of
// etcd's robustness tests are recognized. Of other structs, a name is understood only if it leaves no doubt; for the
// rest, the error is a [reading.Uncertain].
package porcupinejson

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
)

// callValue is the request of a client: the Value of a call event, the Input of an operation.
type callValue struct {
	F     string          `json:"f"` // "read", "write", "cas" …
	Key   string          `json:"key,omitempty"`
	Value histories.Value `json:"value"` // the argument: null, an integer, integers, a transaction
	Node  string          `json:"node,omitempty"`
	Time  time.Duration   `json:"time,omitempty"` // since the start of the run, if known
	Stale bool            `json:"stale,omitempty"`
	Final bool            `json:"final,omitempty"`
}

// returnValue is the response: the Value of a return event, the Output of an operation.
type returnValue struct {
	Type     histories.Type  `json:"type"`  // ok, fail or info
	Value    histories.Value `json:"value"` // the result
	Revision int64           `json:"revision,omitempty"`
	Refused  bool            `json:"refused,omitempty"` // as in histories.Event
	Error    string          `json:"error,omitempty"`
	Attempts int             `json:"attempts,omitempty"`
	Time     time.Duration   `json:"time,omitempty"`
}

// eventsOf returns the operations of a history as Porcupine's events, for a model whose inputs are [callValue]
// and whose outputs are [returnValue]. Indeterminate operations return at the end.
func eventsOf(events []histories.Event) []porcupine.Event {
	var list, unknown []porcupine.Event
	open := make(map[int]int) // process to the id of its call
	ids := 0
	for i := range events {
		e := &events[i]
		if e.Process < 0 {
			continue
		}
		if e.Type == histories.Invoke {
			open[e.Process] = ids
			list = append(list, porcupine.Event{ClientId: e.Process, Kind: porcupine.CallEvent, Id: ids, Value: callValue{
				F: e.F, Key: e.Key, Value: e.Value, Node: e.Node, Time: e.Time, Stale: e.Stale, Final: e.Final,
			}})
			ids++
			continue
		}
		id, called := open[e.Process]
		if !called {
			continue
		}
		delete(open, e.Process)
		done := porcupine.Event{ClientId: e.Process, Kind: porcupine.ReturnEvent, Id: id, Value: returnValue{
			Type: e.Type, Value: e.Value, Revision: e.Revision, Refused: e.Refused, Error: e.Error,
			Attempts: e.Attempts, Time: e.Time,
		}}
		if e.Type == histories.Info {
			unknown = append(unknown, done)
		} else {
			list = append(list, done)
		}
	}
	for i := range events { // operations without a completion
		if e := &events[i]; e.Process >= 0 && e.Type == histories.Invoke {
			if id, still := open[e.Process]; still {
				delete(open, e.Process)
				unknown = append(unknown, porcupine.Event{
					ClientId: e.Process, Kind: porcupine.ReturnEvent, Id: id, Value: returnValue{Type: histories.Info},
				})
			}
		}
	}
	return append(list, unknown...)
}

// Write writes the operations of a history as a JSON array of Porcupine's events, one per line. It omits
// the events of the nemesis and the observer, which Porcupine does not have.
func Write(w io.Writer, events []histories.Event) error {
	out := bufio.NewWriter(w)
	before := "[\n"
	for _, e := range eventsOf(events) {
		line, err := json.Marshal(e)
		if err != nil {
			return fmt.Errorf("write Porcupine's events: %w", err)
		}
		_, _ = out.WriteString(before) // Flush returns the error
		_, _ = out.Write(line)
		before = ",\n"
	}
	if before == "[\n" {
		_, _ = out.WriteString("[")
	}
	_, _ = out.WriteString("\n]\n")
	if err := out.Flush(); err != nil {
		return fmt.Errorf("write Porcupine's events: %w", err)
	}
	return nil
}
