package launch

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
	logMuch := func(r *KnownReader) { r.Read("n1", strings.Repeat("x", logfile.HeadSize), 0) }
	logLine := func(r *KnownReader) { r.Read("n1", line, 0) }
	logOther := func(r *KnownReader) { r.Read("n1", "ready", 0) }
	poll := func(r *KnownReader) { r.Polled("n1", 0) }
	idle := func(*KnownReader) {}
	for name, c := range map[string]struct {
		eachSecond []func(*KnownReader)
		want       time.Duration
	}{
		"a silent node":        {[]func(*KnownReader){idle, idle}, 2 * time.Second},
		"a quiet node":         {[]func(*KnownReader){logOther, idle, idle}, 3 * time.Second},
		"the polls have ended": {[]func(*KnownReader){logOther, poll, idle}, time.Second},
		"the line was seen":    {[]func(*KnownReader){logOther, logLine, logLine, poll}, time.Second},
		"after much output":    {[]func(*KnownReader){logMuch, logOther, logLine}, 2 * time.Second},
		"before much output":   {[]func(*KnownReader){idle, logLine, logMuch, logLine}, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			fake := probetest.New()
			run := NewKnownReader(fake.Env)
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
