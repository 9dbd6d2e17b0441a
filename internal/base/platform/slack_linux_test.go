package platform

import (
	"errors"
	"os/exec"
	"strings"
	"testing"
)

func TestTheChildrenOfACommandInheritItsTimerSlack(t *testing.T) {
	var out strings.Builder
	command := exec.CommandContext(t.Context(), "sh", "-c", "cat /proc/self/timerslack_ns; true")
	command.Stdout = &out
	if err := errors.Join(StartWithSlack(command), command.Wait()); err != nil || out.String() != "1000000\n" {
		t.Errorf("the slack is %q: %v", &out, err)
	}
}
