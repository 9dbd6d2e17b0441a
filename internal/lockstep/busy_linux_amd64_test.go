package lockstep

import (
	"strconv"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/lockstep/job"
)

func busy(t *testing.T, scenario string) job.Job {
	return jobOf(compile(t, "gcc", "busy.c", "-pthread"), scenario)
}

func TestThreadsPassASpinLockAtTheSameTimesInEveryRun(t *testing.T) {
	if output := repeats(t, busy(t, "spin lock")); strings.Count(output, " at ") != 12 {
		t.Errorf("want 12 turns:\n%s", output)
	}
}

func TestALoopThatTakesAMutexLetsAnotherThreadHaveIt(t *testing.T) {
	if output := run(t, busy(t, "mutex")).Output; output != "seen\n" {
		t.Error(output)
	}
}

func TestALoopThatChangesOnlyMemoryIsNotPreempted(t *testing.T) {
	if output := run(t, busy(t, "count in memory")).Output; output != "another thread has run: 0\n" {
		t.Error(output)
	}
}

func TestAThreadThatPollsStopsAboutOnceInAMillisecond(t *testing.T) {
	for _, how := range []string{"read", "epoll_wait", "epoll_pwait", "epoll_pwait and clock"} {
		t.Run(how, func(t *testing.T) {
			result := run(t, busy(t, how))
			seenAfter, _ := strconv.Atoi(strings.TrimSpace(result.Output))
			if seenAfter < 1000 || seenAfter > 1003 || result.Calls > 2000 {
				t.Errorf("it has stopped %d times, and has seen after %q ms what came after 1000", result.Calls, result.Output)
			}
		})
	}
}

func TestAnEndlessExchangeOfMessagesDoesNotStopTheClock(t *testing.T) {
	testenv.Slow(t)
	if calls := run(t, busy(t, "flood")).Calls; calls > 100_000 {
		t.Errorf("two seconds have taken %d stops", calls)
	}
}

func TestAThreadThatComputesWithoutEndIsNamed(t *testing.T) {
	testenv.Nightly(t)
	_, err := try(t.Context(), t, busy(t, "endless count"))
	if err == nil || !strings.Contains(err.Error(), "(counter) of busy-pthread has computed for 10s") {
		t.Errorf("got %v", err)
	}
}
