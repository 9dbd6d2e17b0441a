package traces

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/checkers/check"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
)

func TestLeadersAreReadFromTLATraces(t *testing.T) {
	const line = `{"event":{"name":"BecomeLeader","nid":"%d","state":{"term":%d},"role":"StateLeader","conf":[[],[]]}}`
	for want, terms := range map[check.Verdict][]int{check.Valid: {2, 3}, check.Invalid: {2, 2}} {
		run := &check.Run{Nodes: []string{"n1", "n2"}, Traces: make(map[string]string)}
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
