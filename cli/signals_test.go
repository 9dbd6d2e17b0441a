package cli

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/internal/base/announce"
)

func TestTheFirstSignalStopsAndTheSecondExitsAtOnce(t *testing.T) {
	for terminal, takes := range map[string]time.Duration{"that prints": 0, "that is held": time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			signals := make(chan os.Signal, 2)
			stopped, exited := make(chan time.Time, 1), make(chan time.Time, 1)
			said := make(chan string, 2)
			go handleSignals(signals, func() { stopped <- time.Now() }, func(text string) { time.Sleep(takes); said <- text }, func() { exited <- time.Now() })
			synctest.Wait()
			if len(stopped) > 0 {
				t.Errorf("a terminal %s: it stops without a signal", terminal)
			}
			// Neither a copy of the first signal nor a closed terminal is a second request.
			signals <- os.Interrupt
			signals <- os.Interrupt
			time.Sleep(time.Second)
			signals <- syscall.SIGHUP
			synctest.Wait()
			if len(stopped) != 1 || len(exited) > 0 {
				t.Fatalf("a terminal %s: after the first signal, stopped %d times, exited %d", terminal, len(stopped), len(exited))
			}
			began := time.Now()
			signals <- os.Interrupt
			if after := (<-exited).Sub(began); after > printLimit {
				t.Errorf("a terminal %s: it exits %s after the second signal", terminal, after)
			}
			text := <-said + <-said // two goroutines print
			for _, part := range []string{"within a minute", "Exited early"} {
				if !strings.Contains(text, part) {
					t.Errorf("it prints %q, want %q", text, part)
				}
			}
		})
	}
}

func TestAnEarlyExitNamesWhatRemains(t *testing.T) {
	if text := exitMessage(nil); strings.Contains(text, "remains") {
		t.Errorf("without a cluster: %q", text)
	}
	if text := exitMessage([]string{"containers: checker clean"}); !strings.Contains(text, "\n  containers: checker clean\n") {
		t.Errorf("%q", text)
	}
}

func TestTheFirstSignalEndsACheckUnlessItIsReplacingAVerdict(t *testing.T) {
	for _, isReplacing := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			signals := make(chan os.Signal)
			exits := make(chan bool, 2)
			ctx := exitAtSignal(signals, func() { exits <- true })
			if isReplacing {
				announce.WillReplace(ctx)
			}
			signals <- os.Interrupt
			time.Sleep(time.Second)
			if hasExited := len(exits) > 0; hasExited == isReplacing {
				t.Errorf("replacing: %t, exited at the first signal: %t", isReplacing, hasExited)
			}
			signals <- os.Interrupt
			<-exits
		})
	}
}
