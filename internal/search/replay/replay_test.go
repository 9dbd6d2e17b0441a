package replay

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
)

func recordOn(nodes ...string) Record {
	var events []histories.Event
	for _, node := range nodes {
		events = append(events, histories.Event{Type: histories.Invoke, Node: node})
	}
	return RecordOf(events)
}

func TestOnlyTheSameHistoryWithTheSameFailureIsExact(t *testing.T) {
	long := strings.Repeat("ü", 2*maxShown)
	for name, c := range map[string]struct {
		first, again  Record
		failed, exact bool
		says          []string
	}{
		"the same":        {recordOn("n1", "n2"), recordOn("n1", "n2"), true, true, []string{"the same history"}},
		"another verdict": {recordOn("n1"), recordOn("n1"), false, false, []string{"not the same verdict"}},
		"another event":   {recordOn("n1", "n2"), recordOn("n1", "n3"), true, false, []string{"event 1 ", `"n2"`, `"n3"`}},
		"shorter":         {recordOn("n1", "n2"), recordOn("n1"), false, false, []string{"did not fail", "has ended"}},
		"longer":          {recordOn("n1"), recordOn("n1", "n2"), true, false, []string{"failed too", "has ended"}},
		"a long event":    {recordOn(long + "a"), recordOn(long + "b"), true, false, []string{`üa"`, `üb"`, "…ü"}},
		"two crashes":     {nil, nil, true, true, []string{"crashed too"}},
		"one crash":       {nil, recordOn("n1"), false, false, []string{"did not crash"}},
	} {
		got := Compare(c.first, c.again, c.failed)
		for _, part := range c.says {
			if got.Exact != c.exact || !strings.Contains(got.Text, part) {
				t.Errorf("%s: %+v, want %q", name, got, part)
			}
		}
	}
}

func TestOnlyAnotherVersionIsWarnedAbout(t *testing.T) {
	for written, want := range map[string]string{"v2": "", "v1": "Capsize v1 and not from v2", "": "an earlier version"} {
		if got := VersionWarning(written, "v2"); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%q: %q", written, got)
		}
	}
}
