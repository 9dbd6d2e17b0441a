package processes

import (
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestANodeThatEndsBeforeTheClientsBeginSaysNothingOfTheSystem(t *testing.T) {
	run := &checkers.Run{History: []histories.Event{{Process: histories.Observer, Type: histories.Info, F: "exit", Node: "n3", Error: "exit status 1"}}}
	if result := (&Exits{}).Check(t.Context(), run); result.Verdict != checkers.Unknown {
		t.Errorf("%s (%s)", result.Verdict, result.Summary)
	}
}

func TestANodeThatEndsByItselfIsBrokenUnlessTheMachineMayBeAtFault(t *testing.T) {
	for name, c := range map[string]struct {
		exit *histories.Exit
		want checkers.Verdict
	}{
		"nothing ended":             {nil, checkers.Valid},
		"a panic":                   {&histories.Exit{Code: 2, Tail: []string{"panic: index out of range"}}, checkers.Invalid},
		"killed by a stranger":      {&histories.Exit{Signal: "SIGKILL"}, checkers.Unknown},
		"a log line about a signal": {&histories.Exit{Code: 2, Tail: []string{"a helper was killed by SIGKILL", "panic: no helper"}}, checkers.Invalid},
		"stopped because of a disk": {&histories.Exit{Code: 1, Tail: []string{"write wal: no space left on device"}}, checkers.Unknown},
	} {
		run := &checkers.Run{Nodes: []string{"n3"}, History: []histories.Event{{F: "read", Node: "n3"}}}
		if c.exit != nil {
			run.History = append(run.History, histories.Event{Process: histories.Observer, Type: histories.Info, F: "exit", Node: "n3", Exit: c.exit})
		}
		if result := (&Exits{}).Check(t.Context(), run); result.Verdict != c.want {
			t.Errorf("%s: %s (%s)", name, result.Verdict, result.Summary)
		}
	}
}

// Some systems end the process of a member that was removed. None may panic at it.
func TestAMemberThatIsRemovedMayEndInGoodOrder(t *testing.T) {
	for _, c := range []struct {
		fault string
		exit  histories.Exit
		want  checkers.Verdict
	}{
		{"remove", histories.Exit{}, checkers.Valid}, {"remove", histories.Exit{Code: 2}, checkers.Invalid}, {"pause", histories.Exit{}, checkers.Invalid},
		{"not registered", histories.Exit{}, checkers.Valid}, {"remove", histories.Exit{Signal: "SIGSEGV"}, checkers.Invalid},
		{"remove", histories.Exit{Code: 2, Tail: []string{"hook finished: exit status 0", "panic: not a member"}}, checkers.Invalid},
	} {
		run := &checkers.Run{Nodes: []string{"n3"}, Faults: checktest.Effects, History: []histories.Event{
			{F: "read", Node: "n3"},
			{Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Name: c.fault, Phase: histories.Inject, Nodes: []string{"n3"}}},
			{Process: histories.Observer, F: "exit", Node: "n3", Error: strings.Join(c.exit.Tail, " "), Exit: &c.exit},
		}}
		if result := (&Exits{}).Check(t.Context(), run); result.Verdict != c.want {
			t.Errorf("%s under %s: %s (%s)", &c.exit, c.fault, result.Verdict, result.Summary)
		}
	}
}

// etcd ends where the members have changed since they were listed for it.
func TestANodeThatJoinsMayEndOverStaleMembers(t *testing.T) {
	const stale = `"msg":"discovery failed","error":"error validating peerURLs {ClusterID:87}: member count is unequal"`
	const alone = `"msg":"discovery failed","error":"cannot fetch cluster info from peer urls: failed to get members"`
	joinErrors := regexp.MustCompile("member count is unequal|cannot fetch cluster info")
	up := histories.Event{Process: histories.Observer, F: "status", Node: "n3", Status: &histories.Status{Up: true}}
	for name, c := range map[string]struct {
		words    string
		answered bool
		want     checkers.Verdict
	}{
		"while it joins": {stale, false, checkers.Valid}, "for another reason": {"panic: index out of range", false, checkers.Invalid},
		"after it has joined": {stale, true, checkers.Invalid}, "while all members are down": {alone, false, checkers.Valid},
		"alone after it has joined": {alone, true, checkers.Invalid},
	} {
		run := &checkers.Run{Nodes: []string{"n3"}, JoinErrors: joinErrors, History: []histories.Event{
			{F: "read", Node: "n3"},
			{Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Name: "remove", Phase: histories.Heal, Nodes: []string{"n3"}}},
		}}
		if c.answered {
			run.History = append(run.History, up)
		}
		run.History = append(run.History, histories.Event{Process: histories.Observer, F: "exit", Node: "n3", Exit: &histories.Exit{Code: 1, Tail: []string{c.words}}})
		if result := (&Exits{}).Check(t.Context(), run); result.Verdict != c.want {
			t.Errorf("%s: %s (%s)", name, result.Verdict, result.Summary)
		}
		run.JoinErrors = nil
		if result := (&Exits{}).Check(t.Context(), run); result.Verdict != checkers.Invalid {
			t.Errorf("%s, in a system that declares no such errors: %s (%s)", name, result.Verdict, result.Summary)
		}
	}
	run := checktest.Logged(t, `{"level":"fatal",`+stale+`}`)
	run.JoinErrors = joinErrors
	if result := new(Logs).Check(t.Context(), run); result.Verdict != checkers.Invalid {
		t.Errorf("the log of a node that never joined: %s", result.Verdict)
	}
	run.History = []histories.Event{{Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Name: "remove", Phase: histories.Heal, Nodes: []string{"n1"}}}}
	if result := new(Logs).Check(t.Context(), run); result.Verdict != checkers.Valid {
		t.Errorf("the log of one that joined: %s (%s)", result.Verdict, result.Summary)
	}
}

func TestANodeMayEndWhileItsDiskFailsAndOnlyThen(t *testing.T) {
	fault := func(phase histories.Phase, mayEnd bool) histories.Event {
		return histories.Event{Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Name: "disk", Phase: phase, Nodes: []string{"n3"}, MayEnd: mayEnd}}
	}
	exit := func(node string) histories.Event {
		return histories.Event{Process: histories.Observer, F: "exit", Node: node, Error: node + "'s process ended by itself: exit status 1"}
	}
	served := histories.Event{F: "read", Node: "n3"}
	for name, c := range map[string]struct {
		events []histories.Event
		want   checkers.Verdict
	}{
		"while it fails":               {[]histories.Event{served, fault(histories.Inject, true), exit("n3"), fault(histories.Healed, true)}, checkers.Valid},
		"after it has healed":          {[]histories.Event{served, fault(histories.Inject, true), fault(histories.Healed, true), exit("n3")}, checkers.Invalid},
		"another node":                 {[]histories.Event{served, fault(histories.Inject, true), exit("n2"), fault(histories.Healed, true)}, checkers.Invalid},
		"a fault at which none may":    {[]histories.Event{served, fault(histories.Inject, false), exit("n3"), fault(histories.Healed, false)}, checkers.Invalid},
		"once while it fails, and not": {[]histories.Event{served, fault(histories.Inject, true), exit("n3"), fault(histories.Healed, true), exit("n3")}, checkers.Invalid},
	} {
		if result := (&Exits{}).Check(t.Context(), &checkers.Run{Nodes: []string{"n2", "n3"}, History: c.events}); result.Verdict != c.want {
			t.Errorf("%s: %s (%s)", name, result.Verdict, result.Summary)
		}
	}
}

func TestAnEmptyHistoryDoesNotShowThatNoProcessCrashed(t *testing.T) {
	for events, want := range []string{"the history is empty", "no process crashed"} {
		run := &checkers.Run{History: make([]histories.Event, events)}
		if got := new(Exits).Check(t.Context(), run).Summary; !strings.HasPrefix(got, want) {
			t.Errorf("with %d events: %s", events, got)
		}
	}
}
