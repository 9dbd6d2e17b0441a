package rundir

import (
	"reflect"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestExitsOfEarlierReleasesGetTheirFields(t *testing.T) {
	for text, want := range map[string]struct {
		line string
		exit *histories.Exit
	}{
		"n3 exited unexpectedly: exit status 0":                         {"n3 exited: exit status 0", &histories.Exit{}},
		"n3's process ended by itself: killed by SIGSEGV (core dumped)": {"n3's process ended by itself: killed by SIGSEGV (core dumped)", &histories.Exit{Code: -1, Signal: "SIGSEGV"}},
		"n3 exited unexpectedly: exit status 2: panic: killed by SIGKILL": {
			"n3 exited: exit status 2: panic: killed by SIGKILL", &histories.Exit{Code: 2, Tail: []string{"panic: killed by SIGKILL"}},
		},
		"n3 exited unexpectedly: exit status 2; its last log lines:\n    hook finished: exit status 0\n    \tmain.go:7": {
			"n3 exited: exit status 2", &histories.Exit{Code: 2, Tail: []string{"hook finished: exit status 0", "\tmain.go:7"}},
		},
		"n3 does not start": {"n3 does not start", nil},
	} {
		r := &Run{Facts: Facts{Notes: []string{text}}, History: &histories.History{
			Events: []histories.Event{{Process: histories.Observer, F: "exit", Node: "n3", Error: text}},
		}}
		r.upgrade()
		if e := r.History.Events[0]; e.Error != want.line || r.Facts.Notes[0] != want.line || !reflect.DeepEqual(e.Exit, want.exit) {
			t.Errorf("%q: %q, %#v", text, e.Error, e.Exit)
		}
	}
}

func TestAnomaliesOfEarlierReleasesGetTheirField(t *testing.T) {
	for explanation, want := range map[string]checkers.Anomaly{
		"the write of 1 took effect twice: 1 has revision 3, and 2 had revision 2": checkers.AppliedTwice,
		"2 was lost, unless the write of 1 took effect twice":                      "",
	} {
		e := &checkers.LinearizabilityEvidence{Violations: []checkers.Violation{{Explanation: explanation}}}
		if (&Judgement{Results: []checkers.Result{{Evidence: e}}}).upgrade(); e.Violations[0].Anomaly != want {
			t.Errorf("%q: %q", explanation, e.Violations[0].Anomaly)
		}
	}
}

func FuzzUpgradeExit(f *testing.F) {
	f.Add("n3 exited unexpectedly: exit status 2: panic; its last log lines:\n    panic\n    main.go:7")
	f.Fuzz(func(t *testing.T, text string) {
		if line, exit := upgradeExit(text); exit == nil && line != text || len(line) > len(text) {
			t.Errorf("%q became %q, %#v", text, line, exit)
		}
	})
}
