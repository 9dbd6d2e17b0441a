package main

import (
	"net/http"
	"sync/atomic"
	"time"
)

type status struct {
	Role   string `json:"role"`
	Term   uint64 `json:"term"`
	Leader string `json:"leader"`
	Last   uint64 `json:"last"`
	Commit uint64 `json:"commit"`
}

func currentStatus() (s status, ok bool) {
	ok = ask(http.MethodGet, "/v1/status", nil, &s)
	return s, ok
}

// reporter serves the status of the node as its habits have it.
type reporter struct {
	isReplaying atomic.Bool
	sampled     atomic.Pointer[status]
}

func (r *reporter) sample() {
	for {
		if s, ok := currentStatus(); ok { // A node that is starting has its first sample a period later.
			r.sampled.Store(&s)
		}
		time.Sleep(*refresh)
	}
}

func (r *reporter) status() (status, bool) {
	sampled := r.sampled.Load()
	switch {
	case r.isReplaying.Load():
		return status{Role: "follower", Last: 1}, true
	case sampled == nil:
		return currentStatus()
	case *samplesRole:
		return *sampled, true
	}
	s, ok := currentStatus()
	s.Last = sampled.Last
	s.Commit = sampled.Commit
	return s, ok
}

func (r *reporter) answer(x *exchange) {
	if s, ok := r.status(); ok {
		x.reply(http.StatusOK, s)
	} else {
		x.refuse("the node is starting")
	}
}
