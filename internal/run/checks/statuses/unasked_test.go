package statuses

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

func TestOnlyAChangeThatMostNodesListAndNobodyRequestedIsRecorded(t *testing.T) {
	for name, test := range map[string]struct {
		listedBy                      string
		isRequested, isDeclared, want bool
	}{
		"two nodes list it":             {listedBy: "n1 n2", want: true},
		"only one node lists it":        {listedBy: "n1"},
		"it was requested":              {listedBy: "n1 n2", isRequested: true},
		"the system says it makes none": {listedBy: "n1 n2", isDeclared: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := probetest.New()
			c.Env.Hosts = struct{ clusters.Cluster }{}
			if test.isDeclared {
				c.Env.Traits.ManagesMembers = new(false)
			}
			c.OnRequest = func(r *probetest.Request) error {
				r.Members[2].Voter = !strings.Contains(test.listedBy, r.Node)
				return nil
			}
			check := Unasked{Env: c.Env, Members: members.New(c.Env)}
			if test.isRequested {
				check.Members.Requested.Note(clusters.MemberChange{Op: clusters.DemoteMember, Node: "n3"}, nil, false)
			}
			check.ReviewAll(t.Context())
			isDoubt := func(e histories.Event) bool { return e.F == evidence.MembersUnasked && e.Node == "n3" }
			if got := slices.ContainsFunc(c.History.Events(), isDoubt); got != test.want {
				t.Errorf("%s: recorded is %t", name, got)
			}
		})
	}
}
