package phases

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

func TestAKnownLineIsNotDatedBeforeTheLogWasLastReadWithoutIt(t *testing.T) {
	const line = "index is damaged"
	logMuch := func(r *Run) { r.Logged("n1", strings.Repeat("x", logfile.HeadSize), true, 0) }
	logLine := func(r *Run) { r.Logged("n1", line, true, 0) }
	logOther := func(r *Run) { r.Logged("n1", "ready", true, 0) }
	poll := func(r *Run) { r.LogPolled("n1", 0) }
	idle := func(*Run) {}
	for name, c := range map[string]struct {
		eachSecond []func(*Run)
		want       time.Duration
	}{
		"a silent node":        {[]func(*Run){idle, idle}, 2 * time.Second},
		"a quiet node":         {[]func(*Run){logOther, idle, idle}, 3 * time.Second},
		"the polls have ended": {[]func(*Run){logOther, poll, idle}, time.Second},
		"the line was seen":    {[]func(*Run){logOther, logLine, logLine, poll}, time.Second},
		"after much output":    {[]func(*Run){logMuch, logOther, logLine}, 2 * time.Second},
		"before much output":   {[]func(*Run){idle, logLine, logMuch, logLine}, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			run := newTestRun(System{})
			run.Known = known.List{{Kind: known.Any, Log: line}}
			for _, step := range c.eachSecond {
				step(run)
				time.Sleep(time.Second)
			}
			run.recordKnownLogs()
			events := eventsOf(run)
			if len(events) != len(run.Nodes) || events[0].F != known.LogEvent || events[0].Since != c.want {
				t.Errorf("%s: got %+v, want an event for each node, the first since %s", name, events, c.want)
			}
		})
	}
}
