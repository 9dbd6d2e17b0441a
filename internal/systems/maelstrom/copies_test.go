package maelstrom

import (
	"fmt"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads/echo"
	"github.com/capsize-raft/capsize/workloads/eventual"
)

var (
	_ eventual.Set = (*client)(nil)
	_ echo.Client  = (*client)(nil)
)

func TestEachWorkloadHasItsOwnRequests(t *testing.T) {
	for _, c := range []struct{ workload, added, sent, read string }{
		{eventual.Broadcast, `{"type":"broadcast_ok"}`, `{"message":7,"msg_id":1,"type":"broadcast"}`, `{"type":"read_ok","messages":[7,8]}`},
		{eventual.GSet, `{"type":"add_ok"}`, `{"element":7,"msg_id":1,"type":"add"}`, `{"type":"read_ok","value":[7,8]}`},
	} {
		node, received := answering(t, c.workload, c.added, c.read)
		if _, err := node.AddToCopy(t.Context(), 7); err != nil || !strings.Contains((*received)[0], c.sent) {
			t.Errorf("%s, %v", (*received)[0], err)
		}
		if got, err := node.ReadCopy(t.Context()); err != nil || got.Value.String() != "[7,8]" {
			t.Errorf("%s: %v, %v", c.workload, got.Value, err)
		}
	}
	node, received := answering(t, eventual.Broadcast, `{"type":"topology_ok"}`, `{"type":"broadcast_ok"}`, `{"type":"read_ok","messages":[]}`)
	if err := node.probe(t.Context()); err != nil || !strings.Contains((*received)[0], `"topology":{"n0":["n1"],"n1":["n0"]}`) {
		t.Errorf("%s, %v", (*received)[0], err)
	}
}

func TestAnEchoMustHaveTheWholeText(t *testing.T) {
	for answer, want := range map[string]int64{`"Please echo 35"`: 35, `"Please echo 36"`: 36, `"Please echo 35!"`: histories.Word("Please echo 35!"), `"35"`: histories.Word("35")} {
		node, _ := answering(t, "echo", `{"type":"echo_ok","echo":`+answer+`}`)
		if got, err := node.Echo(t.Context(), 35); err != nil || !got.Value.Equal(histories.Int(want)) {
			t.Errorf("%s: %v, %v", answer, got.Value, err)
		}
	}
	node, _ := answering(t, "echo", `{"type":"echo_ok"}`)
	if _, err := node.Echo(t.Context(), 35); histories.Outcome(err) != histories.Info {
		t.Error(err)
	}
}

func TestTheGridConnectsAllNodes(t *testing.T) {
	for count := 1; count < 26; count++ {
		nodes := make([]string, count)
		for i := range nodes {
			nodes[i] = fmt.Sprint(i)
		}
		neighbours := neighboursIn("", nodes)
		reached := map[string]bool{nodes[0]: true}
		for queue := nodes[:1]; len(queue) > 0; queue = queue[1:] {
			for _, next := range neighbours[queue[0]] {
				if !reached[next] {
					reached[next] = true
					queue = append(queue[:len(queue):len(queue)], next)
				}
			}
		}
		if len(reached) != count || neighbours[nodes[0]] == nil {
			t.Errorf("%d nodes: %v", count, neighbours)
		}
	}
}
