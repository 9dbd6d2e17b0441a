package trial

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
		first, again Record
		failedAgain  bool
		wantExact    bool
		wantInText   []string
	}{
		"the same": {
			first:       recordOn("n1", "n2"),
			again:       recordOn("n1", "n2"),
			failedAgain: true,
			wantExact:   true,
			wantInText:  []string{"the same history"},
		},
		"another verdict": {
			first:      recordOn("n1"),
			again:      recordOn("n1"),
			wantInText: []string{"not the same verdict"},
		},
		"another event": {
			first:       recordOn("n1", "n2"),
			again:       recordOn("n1", "n3"),
			failedAgain: true,
			wantInText:  []string{"event 1 ", `"n2"`, `"n3"`},
		},
		"shorter": {
			first:      recordOn("n1", "n2"),
			again:      recordOn("n1"),
			wantInText: []string{"did not fail", "has ended"},
		},
		"longer": {
			first:       recordOn("n1"),
			again:       recordOn("n1", "n2"),
			failedAgain: true,
			wantInText:  []string{"failed too", "has ended"},
		},
		"a long event": {
			first:       recordOn(long + "a"),
			again:       recordOn(long + "b"),
			failedAgain: true,
			wantInText:  []string{`üa"`, `üb"`, "…ü"},
		},
		"two crashes": {
			first:       nil,
			again:       nil,
			failedAgain: true,
			wantExact:   true,
			wantInText:  []string{"crashed too"},
		},
		"one crash": {
			first:      nil,
			again:      recordOn("n1"),
			wantInText: []string{"did not crash"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := CompareRecords(c.first, c.again, c.failedAgain)
			if got.Exact != c.wantExact {
				t.Errorf("exact is %t, want %t", got.Exact, c.wantExact)
			}
			for _, part := range c.wantInText {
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
