package traces

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
)

func TestLeadersAreReadFromTLATraces(t *testing.T) {
	const line = `{"event":{"name":"BecomeLeader","nid":"%d","state":{"term":%d},"role":"StateLeader","conf":[[],[]]}}`
	for want, terms := range map[checkers.Verdict][]int{checkers.Valid: {2, 3}, checkers.Invalid: {2, 2}} {
		run := &checkers.Run{Nodes: []string{"n1", "n2"}, Traces: make(map[string]string)}
		for i, node := range run.Nodes {
			run.Traces[node] = filepath.Join(t.TempDir(), "trace.jsonl")
			if err := os.WriteFile(run.Traces[node], fmt.Appendf(nil, line+"\n", i+1, terms[i]), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if result := new(consensus.Leaders).Check(t.Context(), run); result.Verdict != want || !strings.Contains(result.Summary, "n2") {
			t.Errorf("terms %v: %s: %s", terms, result.Verdict, result.Summary)
		}
	}
}
