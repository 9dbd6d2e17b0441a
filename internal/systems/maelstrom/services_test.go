package maelstrom

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/systems/maelstrom/bridge"
)

// alone is a cluster of one node.
type alone struct{ pair }

func (alone) Nodes() []string { return []string{"n1"} }

func TestServicesKeepTheirStateWhenANodeRestarts(t *testing.T) {
	free := [2]string{proctest.Address(t, "127.0.0.1"), proctest.Address(t, "127.0.0.1")}
	s := &System{links: newServiceLinks(), clients: make(map[string]int)}
	kv, err := s.Open(alone{pair{client: free[0]}}, "n1")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = kv.Close() }()
	for _, c := range [][2]string{{`"type":"write","key":1,"value":5`, "write_ok"}, {`"type":"read","key":1`, `"value":5`}} {
		fromBridge, toNode := io.Pipe()
		fromNode, out := io.Pipe()
		ended := make(chan error, 1)
		node := bridge.New(bridge.Options{Node: "n0", Nodes: []string{"n0"}, Listen: free[1], Client: free[0]})
		go func() { ended <- node.Run(toNode, fromNode) }()
		late := time.AfterFunc(10*time.Second, func() { _ = out.Close() })
		lines := bufio.NewScanner(fromBridge)
		lines.Scan() // init
		if c[1] != "write_ok" {
			if notes := s.Capabilities().Notes(); len(notes) > 0 {
				t.Errorf("a node that printed only messages has the note %q", notes)
			}
			_, _ = fmt.Fprint(out, "\nleader is n2\nterm is 4\n")
		}
		if _, err := fmt.Fprintf(out, `{"src":"n0","dest":"lin-kv","body":{"msg_id":1,%s}}`+"\n", c[0]); err != nil {
			t.Fatal(err)
		}
		if lines.Scan(); !strings.Contains(lines.Text(), c[1]) || !strings.Contains(lines.Text(), `"in_reply_to":1`) {
			t.Errorf("%s: %q", c[0], lines.Text())
		}
		late.Stop()
		_ = out.Close()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
	notes := s.Capabilities().Notes()
	if len(notes) != 1 || !strings.Contains(notes[0], `"leader is n2"`) || !strings.Contains(notes[0], "standard error") {
		t.Errorf("the notes on a node that logs to standard output are %q", notes)
	}
}
