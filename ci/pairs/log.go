package main

import (
	"fmt"
	"net/http"
	"os"
	"sync/atomic"
	"time"
)

// say logs a message in the format of the habit.
func say(level, format string, args ...any) {
	message := fmt.Sprintf(format, args...)
	line := plainLine(level, message)
	if habit.format != nil {
		line = habit.format(level, message)
	}
	fmt.Fprint(os.Stderr, line)
}

func plainLine(level, message string) string {
	return time.Now().Format(time.DateTime) + " " + level + " " + message + "\n"
}

// election is the moment at which this process has learnt of a leader.
type election struct {
	status
	at time.Time
}

var lastElection atomic.Pointer[election]

// isSoonAfterElection reports whether the node has known its leader for less than some time.
func isSoonAfterElection(wait time.Duration) bool {
	e := lastElection.Load()
	return e == nil || time.Since(e.at) < wait
}

// logProgress writes the lines that front.yaml declares, because the node itself logs no votes or digests. It takes
// the leader of a term for the node's vote, which gives one vote in each term as well.
func logProgress() {
	var logged state
	for range time.Tick(100 * time.Millisecond) {
		s, ok := currentStatus()
		if !ok {
			continue
		}
		if e := lastElection.Load(); s.Leader != "" && (e == nil || e.Term != s.Term) {
			lastElection.Store(&election{s, time.Now()})
			say("INFO", "term %d: voted for %s", s.Term, s.Leader)
			say("INFO", "term %d: became %s", s.Term, s.Role)
		}
		if now, ok := currentState(); ok && now != logged {
			logged = now
			say("DEBUG", "applied %d digest %s", now.Applied, now.Digest)
		}
		if bug.observe != nil {
			bug.observe(s)
		}
	}
}

type state struct {
	Applied uint64
	Digest  string
}

func currentState() (s state, ok bool) {
	ok = ask(http.MethodGet, "/v1/state", nil, &s)
	return s, ok
}
