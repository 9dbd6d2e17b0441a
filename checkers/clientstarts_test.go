package checkers

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
)

// starts records that a client of a node has waited for its program.
func (l *timeline) starts(node string, from, to float64) {
	l.at(to, histories.Event{
		Process: histories.Observer, Type: histories.Info, F: histories.ClientStart, Node: node,
		Since: time.Duration(from * float64(time.Second)),
	})
}

func TestAQuorumIsNotSilentWhileItsClientsStart(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(o *outageOf, node string) // between two failures of each node
		want      Verdict
	}{
		"the clients start": {func(o *outageOf, node string) { o.starts(node, 4, 12) }, Valid},
		"they start during an operation": {func(o *outageOf, node string) {
			o.asks(node, 4, 12, histories.Fail, false)
			o.events[len(o.events)-1].Error = startup.ErrUnfinished.Error()
			o.starts(node, 4, 12)
		}, Valid},
		"other clients keep asking": {func(o *outageOf, node string) {
			o.starts(node, 4, 12)
			o.clients(4, 12)
		}, Invalid},
	} {
		o := &outageOf{nodes: []string{"n1", "n2", "n3"}}
		o.clients(0, 3, o.nodes...)
		o.clients(3, 4)
		for _, node := range o.nodes {
			c.meanwhile(o, node)
		}
		o.clients(12, 13)
		o.clients(13, 15, o.nodes...)
		if result, _ := o.judged(t, &QuorumServes{Bound: 5 * time.Second}); result.Verdict != c.want {
			t.Errorf("%s: %s, want %s: %s", name, result.Verdict, c.want, result.Summary)
		}
	}
}
