package finalreads

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// isOutdatedAfter observes operations of the form "NODE F INPUT OUTPUT", which follow each other and are separated by
// semicolons. Each node has one process. The node has the prefix * for a final operation, ? for an indeterminate one,
// and & for one that has begun together with the one before it.
func isOutdatedAfter(t *testing.T, model consistency.Model, text string) bool {
	t.Helper()
	o := Outdated{allows: allowancesOf(rundir.Promises{Consistency: model})}
	invoked := 0
	for i, line := range strings.Split(text, ";") {
		f := strings.Fields(line)
		if !strings.Contains(f[0], "&") {
			invoked = 2 * i
		}
		op := histories.Operation{F: f[1], Type: histories.OK, Invoked: invoked, Returned: 2*i + 1}
		op.Node = strings.TrimLeft(f[0], "*?&")
		op.Process = int(op.Node[0])
		op.Final = strings.Contains(f[0], "*")
		if strings.Contains(f[0], "?") {
			op.Type = histories.Info
		}
		for j, value := range []*histories.Value{&op.Input, &op.Output} {
			if err := value.UnmarshalJSON([]byte(strings.ReplaceAll(f[2+j], "-", "null"))); err != nil {
				t.Fatal(err)
			}
		}
		if _, hasKeys := op.Input.Micros(); !hasKeys {
			op.Key = "k"
		}
		o.Observe(op)
	}
	return len(o.Take()) > 0
}

func TestAFinalReadIsOutdatedOnlyIfTheModelLetsTheHistoryShowThat(t *testing.T) {
	const (
		sequential, serializable = consistency.Sequential, consistency.Serializable
		committed, uncommitted   = consistency.ReadCommitted, consistency.ReadUncommitted

		overlap = "a write 1 -; &b write 2 -; "
		appends = `a txn [["append","k",1]] [["append","k",1]]; `
		twice   = `a txn [["w","k",1],["w","k",2]] [["w","k",1],["w","k",2]]; `
		writes  = `a txn [["w","k",1]] [["w","k",1]]; b txn [["w","k",2]] [["w","k",2]]; `
		unknown = `?a txn [["append","k",1]] -; b txn [["r","k",-]] [["r","k",[1]]]; `
		reads   = `*c txn [["r","k",-]] `
		sends   = `a send [["send","k",7]] [["send","k",[3,7]]]; `
	)
	for name, c := range map[string]struct {
		model consistency.Model
		// Only the second of the two endings is outdated. It is empty if there is no such ending.
		history, current, outdated string
	}{
		"a stale read of an overlapping write": {sequential, overlap + "c read - 1; ", "*d read - 2", "*d read - -"},
		"the same read is linearizable":        {"", overlap + "c read - 1; ", "*d read - 1", "*d read - 2"},
		"a process has seen both writes":       {sequential, overlap + "a read - 2; ", "*d read - 2", "*d read - 1"},
		"a process may read an older value":    {serializable, overlap + "b read - 1; ", "*d read - 2", ""},
		"the nodes must agree":                 {sequential, overlap + "*c read - 1; ", "*d read - 1", "*d read - 2"},
		"a write follows two deletes":          {sequential, "a delete - -; b delete - -; c write 1 -; ", "*d read - 1", "*d read - -"},
		"an indeterminate write was read":      {sequential, "a write 1 -; b read - 2; ?&c write 2 -; ", "*d read - 2", "*d read - 1"},
		"an indeterminate addition was read":   {sequential, "?a add 1 -; b read - 1; ", "*d read - 1", "*d read - 0"},
		"a dequeue is undone":                  {sequential, "a enqueue 1 -; a dequeue - 1; ", "*d read - []", "*d read - [1]"},
		"a drain ends early":                   {sequential, "a enqueue 1 -; ", "*d dequeue - 1; *d dequeue - -", "*d dequeue - -"},

		"a list is lost":               {committed, appends + reads, `[["r","k",[1]]]`, `[["r","k",-]]`},
		"a transaction writes twice":   {committed, twice + reads, `[["r","k",2]]`, `[["r","k",1]]`},
		"writes are ordered":           {serializable, writes + reads, `[["r","k",2]]`, `[["r","k",1]]`},
		"writes may be merged":         {committed, writes + reads, `[["r","k",1]]`, `[["r","k",-]]`},
		"a node has shown both writes": {committed, writes + `a txn [["r","k",-]] [["r","k",2]]; ` + reads, `[["r","k",2]]`, `[["r","k",1]]`},
		"a committed element was read": {committed, unknown + reads, `[["r","k",[1]]]`, `[["r","k",[]]]`},
		"the read may have been dirty": {uncommitted, unknown + reads, `[["r","k",[]]]`, ""},

		"a log ends early": {"", sends + `*b poll [["poll","k",0]] `, `[["poll","k",[3,7]],["poll","k",-]]`, `[["poll","k",-]]`},
		"a poll continues": {"", sends + `*b poll [["poll","k",-]] `, `[["poll","k",-]]`, ""},
	} {
		if isOutdatedAfter(t, c.model, c.history+c.current) {
			t.Errorf("%s: %s is outdated", name, c.current)
		}
		if c.outdated != "" && !isOutdatedAfter(t, c.model, c.history+c.outdated) {
			t.Errorf("%s: %s is not outdated", name, c.outdated)
		}
	}
}
