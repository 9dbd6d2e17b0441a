package replay

import (
	"fmt"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
)

// recordOn returns the record of a history with one invocation on each of the nodes.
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
		t.Run(name, func(t *testing.T) {
			got := Compare(c.first, c.again, c.failed)
			if got.Exact != c.exact {
				t.Errorf("exact is %t, want %t", got.Exact, c.exact)
			}
			for _, part := range c.says {
				if !strings.Contains(got.Text, part) {
					t.Errorf("the text is %q, want %q in it", got.Text, part)
				}
			}
		})
	}
}

func TestOnlyAnotherVersionIsWarnedAbout(t *testing.T) {
	if got := VersionWarning("v2", "v2"); got != "" {
		t.Errorf("the warning for the same version is %q, want none", got)
	}
	for written, want := range map[string]string{"v1": "Capsize v1 and not from v2", "": "an earlier version"} {
		t.Run(fmt.Sprintf("written=%v", written), func(t *testing.T) {
			if got := VersionWarning(written, "v2"); !strings.Contains(got, want) {
				t.Errorf("the warning for the version %q is %q, want %q in it", written, got, want)
			}
		})
	}
}
