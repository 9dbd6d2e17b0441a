package main

import (
	"fmt"
	"net/http"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

const (
	reviewInterval = 400 * time.Millisecond
	fewestVoters   = 3
)

type member struct {
	Name  string
	Voter bool
	Match uint64
}

// manageMembers lets a leader change the vote of each member whose progress has long contradicted it.
func manageMembers() {
	mismatch := make(map[string]time.Duration)
	for {
		before, ok := currentStatus()
		time.Sleep(reviewInterval)
		if !ok || before.Role != "leader" {
			clear(mismatch)
			continue
		}
		var list struct{ Members []member }
		if !ask(http.MethodGet, "/v1/members", nil, &list) {
			continue
		}
		for _, m := range list.Members {
			mismatch[m.Name] += reviewInterval
			if keepsUp := m.Match >= before.Commit; keepsUp == m.Voter {
				mismatch[m.Name] = 0
			}
		}
		if op, name := nextChange(list.Members, mismatch); op != "" {
			body := fmt.Appendf(nil, `{"changes": [{"op": %q, "name": %q}]}`, op, name)
			say("INFO", "%s %s: %t", op, name, ask(http.MethodPost, "/v1/members", body, new(any)))
		}
	}
}

// nextChange returns the first change that is due, if any.
func nextChange(members []member, mismatch map[string]time.Duration) (op, name string) {
	voters := lists.Filter(members, func(m member) bool { return m.Voter })
	for _, m := range members {
		switch {
		case m.Voter && *demoteAfter > 0 && mismatch[m.Name] >= *demoteAfter && len(voters) > fewestVoters:
			return "demote", m.Name
		case !m.Voter && *promoteAfter > 0 && mismatch[m.Name] >= *promoteAfter:
			return "promote", m.Name
		}
	}
	return "", ""
}
