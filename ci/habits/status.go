package main

import (
	"encoding/json"
	"net/http"
	"sync/atomic"
	"time"
)

type status struct {
	Role   string `json:"role"`
	Term   uint64 `json:"term"`
	Last   uint64 `json:"last"`
	Commit uint64 `json:"commit"`
}

func currentStatus() (s status, err error) {
	err = ask(http.MethodGet, "/v1/status", nil, &s)
	return s, err
}

// reporter serves the status of the node as its habits have it.
type reporter struct {
	isReplaying atomic.Bool
	sampled     atomic.Pointer[status]
}

func (r *reporter) sample() {
	for {
		if s, err := currentStatus(); err == nil { // a node that is starting has its first sample a period later
			r.sampled.Store(&s)
		}
		time.Sleep(*refresh)
	}
}

func (r *reporter) status() (status, error) {
	sampled := r.sampled.Load()
	switch {
	case r.isReplaying.Load():
		return status{Role: "follower", Last: 1}, nil
	case sampled == nil:
		return currentStatus()
	case *samplesRole:
		return *sampled, nil
	}
	s, err := currentStatus()
	s.Last = sampled.Last
	s.Commit = sampled.Commit
	return s, err
}

func (r *reporter) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	s, err := r.status()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(s) // the client may have left
}
