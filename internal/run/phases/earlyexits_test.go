package phases

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/internal/run/clock"
)

func TestASetupHasFailedOnlyIfAllNodesExitAlike(t *testing.T) {
	for name, c := range map[string]struct {
		causes []string // a second apart
		want   bool
	}{
		"the same words":   {[]string{"panic: n1 has 0 peers", "panic: n2 has 0 peers", "panic: n3 has 0 peers"}, true},
		"another crash":    {[]string{"panic: no peers", "panic: no peers", "panic: two leaders"}, false},
		"one node runs on": {[]string{"panic: no peers", "panic: no peers"}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var exits EarlyExits
			for range 3 {
				exits.noteLaunch()
			}
			for i, cause := range c.causes {
				time.AfterFunc(time.Duration(i)*time.Second, func() { exits.Add("exit status 2", cause) })
			}
			if got := exits.AwaitAlike(t.Context(), clock.Goroutines{Origin: time.Now()}); got != c.want {
				t.Errorf("%s: %t", name, got)
			}
		})
	}
}
