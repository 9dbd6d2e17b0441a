package reports

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
)

func TestOnlyAnErrorThatANodeRepeatsDuringAnOutageIsQuoted(t *testing.T) {
	r := validRun(100)
	var log strings.Builder
	for i := range 60 {
		at := time.Duration(i) * 100 * time.Millisecond
		log.WriteString(logged(at, "ERROR dial tcp: connection refused"))
		log.WriteString(logged(at, "INFO a heartbeat has failed"))
		if i < 30 {
			log.WriteString(logged(at, fmt.Sprintf("ERROR failed to get log %d", i)))
		}
	}
	files := newNodeFiles(withFiles(t, r, map[string]string{"n2": log.String()}, nil).masked())
	defer files.close()
	quotes := files.repeatedErrors(time.Second, 6*time.Second)
	if len(quotes) != 1 {
		t.Fatalf("got %v, want one error", quotes)
	}
	wants(t, quotes[0].String(), "n2 logged 20 lines like", "failed to get log 29")
	if quotes := files.repeatedErrors(2500*time.Millisecond, 6*time.Second); len(quotes) > 0 {
		t.Errorf("got %v for a later outage, want nothing", quotes)
	}
}

func TestANodeThatCrashesAtItsStartIsQuotedWithWhatItHadRestored(t *testing.T) {
	r := validRun(100)
	f := new(fixture)
	f.fault(2*time.Second, 3*time.Second, "kill", "n2", "", "n2")
	r.History = f.events
	log := logged(time.Second, "INFO restored from snapshot 10") +
		logged(3100*time.Millisecond, "INFO restored from snapshot 40") +
		logged(3150*time.Millisecond, "INFO listening")
	files := newNodeFiles(withFiles(t, r, map[string]string{"n2": log}, nil).masked())
	defer files.close()
	quotes := files.restoredBefore(checkers.ProcessEnd{Node: "n2", Time: 3200 * time.Millisecond})
	if len(quotes) != 1 || !strings.Contains(quotes[0].Line, "snapshot 40") {
		t.Errorf("got %v, want only the snapshot of the last start", quotes)
	}
	if quotes := files.restoredBefore(checkers.ProcessEnd{Node: "n2", Time: 1500 * time.Millisecond}); len(quotes) > 0 {
		t.Errorf("got %v for an exit without a restart, want nothing", quotes)
	}
}

func TestTheFailureOfASearchHasTheOtherFindingsOfItsRun(t *testing.T) {
	text := new(terminal)
	text.failure(1, Failure{Run: crashedRun(t, false)})
	wants(t, text.String(), "earlier  exits: n2 exited unexpectedly")
	text = new(terminal)
	text.failure(1, Failure{Run: invalidRun(100)})
	lacks(t, text.String(), "  also ", "  earlier ")
}
