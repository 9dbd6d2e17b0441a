package knownlogs

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

func TestAKnownLineIsNotDatedBeforeTheLogWasLastReadWithoutIt(t *testing.T) {
	const line = "index is damaged"
	logMuch := func(r *Reader) { r.Read("n1", strings.Repeat("x", logfile.HeadSize), 0) }
	logLine := func(r *Reader) { r.Read("n1", line, 0) }
	logOther := func(r *Reader) { r.Read("n1", "ready", 0) }
	poll := func(r *Reader) { r.Polled("n1", 0) }
	idle := func(*Reader) {}
	for name, c := range map[string]struct {
		eachSecond []func(*Reader)
		want       time.Duration
	}{
		"a silent node":        {[]func(*Reader){idle, idle}, 2 * time.Second},
		"a quiet node":         {[]func(*Reader){logOther, idle, idle}, 3 * time.Second},
		"the polls have ended": {[]func(*Reader){logOther, poll, idle}, time.Second},
		"the line was seen":    {[]func(*Reader){logOther, logLine, logLine, poll}, time.Second},
		"after much output":    {[]func(*Reader){logMuch, logOther, logLine}, 2 * time.Second},
		"before much output":   {[]func(*Reader){idle, logLine, logMuch, logLine}, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			fake := probetest.New()
			run := New(fake.Env)
			run.Known = known.List{{Kind: known.Any, Log: line}}
			for _, step := range c.eachSecond {
				step(run)
				time.Sleep(time.Second)
			}
			run.RecordMatches()
			events := fake.History.Events()
			if len(events) != len(run.Nodes) || events[0].F != known.LogEvent || events[0].Since != c.want {
				t.Errorf("%s: got %+v, want an event for each node, the first since %s", name, events, c.want)
			}
		})
	}
}
