package control

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/nemesis/agent"
)

// Whatever an agent says, its session only refuses it.
func FuzzDispatch(f *testing.F) {
	f.Add([]byte(`{"id":1}`))
	f.Add([]byte(`{"id":1,"error":"x","gone":true}`))
	f.Add([]byte(`{"exited":{"process":"db","pid":1,"status":"exit status 1","tail":["x"]}}`))
	f.Add([]byte(`{"lost":{"what":"the disk layer of db","why":"signal: killed","ago":1}}`))
	f.Add([]byte(`{"lost":{"what":"the agent","why":"its guardian was killed"}}`))
	f.Add([]byte(`{"id":0,"error":"x"}`))
	f.Add([]byte(`nonsense`))
	f.Fuzz(func(t *testing.T, line []byte) {
		s := newSession("n1", nil)
		waiter := make(chan agent.Reply, 1)
		s.waiting[1] = waiter
		notices := 0
		err := s.dispatch(line, func(agent.Exited) { notices++ }, func(*LostError) { notices++ })
		if answered := len(waiter); answered+notices > 1 || err != nil && answered+notices > 0 {
			t.Fatalf("%q: %d answers, %d notices, %v", line, answered, notices, err)
		}
	})
}

func TestAProgramThatIsNoAgentGetsARemedy(t *testing.T) {
	for line, isRefused := range map[string]bool{"Try --help.": true, `{"id":1}`: false} {
		err := newSession("n1", nil).dispatch([]byte(line), nil, nil)
		if (err != nil) != isRefused || isRefused && !strings.Contains(err.Error(), "--agent-binary") {
			t.Errorf("%s: %v", line, err)
		}
	}
}
