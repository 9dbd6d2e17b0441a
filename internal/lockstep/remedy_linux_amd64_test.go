package lockstep

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/platform"
)

func TestOnlyAnOrdinaryUserIsToldHowToAllowNamespaces(t *testing.T) {
	for user, want := range map[int]bool{0: false, 1000: true} {
		message := withRemedy("it needs namespaces", user)
		if !strings.HasPrefix(message, "it needs namespaces") || strings.Contains(message, platform.UserNamespaces) != want {
			t.Errorf("the user %d reads %q", user, message)
		}
	}
}
