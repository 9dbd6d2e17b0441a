package service

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
)

func TestAQuorumIsNotSilentWhileItsClientsStart(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(o *checktest.Outage, node string) // between two failures of each node
		want      checkers.Verdict
	}{
		"the clients start": {func(o *checktest.Outage, node string) { o.Starts(node, 4, 12) }, checkers.Valid},
		"they start during an operation": {func(o *checktest.Outage, node string) {
			o.Asks(node, 4, 12, histories.Fail, false)
			o.Events[len(o.Events)-1].Error = startup.ErrUnfinished.Error()
			o.Starts(node, 4, 12)
		}, checkers.Valid},
		"other clients keep asking": {func(o *checktest.Outage, node string) {
			o.Starts(node, 4, 12)
			o.Clients(4, 12)
		}, checkers.Invalid},
	} {
		o := &checktest.Outage{Nodes: []string{"n1", "n2", "n3"}}
		o.Clients(0, 3, o.Nodes...)
		o.Clients(3, 4)
		for _, node := range o.Nodes {
			c.meanwhile(o, node)
		}
		o.Clients(12, 13)
		o.Clients(13, 15, o.Nodes...)
		if result, _ := judged(o, t, &QuorumServes{Bound: 5 * time.Second}); result.Verdict != c.want {
			t.Errorf("%s: %s, want %s: %s", name, result.Verdict, c.want, result.Summary)
		}
	}
}
