package membership

import (
	"errors"
	"testing"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
)

func TestTheSystemIsNotBlamedForAFailedAgent(t *testing.T) {
	if _, blamed := faultspec.IsStall(stalled(errors.New("no leader"), "n1")); !blamed {
		t.Error("an error of the system is no stall")
	}
	ofAgent := errors.Join(errors.New("start n1"), control.AgentError{})
	if _, blamed := faultspec.IsStall(stalled(ofAgent, "n1")); blamed {
		t.Error("an error of an agent is a stall")
	}
}
