package statistics

import (
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/messages"
)

func TestEachMessageCountsOnce(t *testing.T) {
	run := &checkers.Run{Messages: make(map[string]string), History: []histories.Event{{F: "read"}, {Index: 1, Type: histories.OK, F: "read"}}}
	for node, list := range map[string][]messages.Message{
		"n1": {{Received: true, Src: "c1", Dest: "n0"}, {Src: "n0", Dest: "n1"}, {Src: "n0", Dest: "lin-kv"}, {Received: true, Src: "lin-kv", Dest: "n0"}},
		"n2": {{Received: true, Repeated: true, Src: "n0", Dest: "n1"}, {Src: "n1", Dest: "c1"}},
	} {
		run.Messages[node] = filepath.Join(t.TempDir(), messages.File)
		w, err := messages.Append(run.Messages[node])
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range list {
			if err := w.Write(m); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
	result := Messages{}.Check(t.Context(), run)
	if e := checkers.Find[*checkers.MessagesEvidence](result); result.Verdict != checkers.Valid || *e != (checkers.MessagesEvidence{Operations: 1, Clients: 2, Servers: 3}) {
		t.Errorf("%s: %+v", result.Summary, e)
	}
	run.Messages["n3"] = filepath.Join(t.TempDir(), "none")
	if result := (Messages{}).Check(t.Context(), run); result.Verdict != checkers.Unknown {
		t.Errorf("without a record: %s", result.Summary)
	}
}
