package membership

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
)

func TestAListThatLacksAKnownMemberNeedsAWrite(t *testing.T) {
	names := []string{"n1", "n2", "n3"}
	all, alone := voters(names...), voters("n1")
	for name, c := range map[string]struct {
		lastSeen []clusters.Member
		views    views
		// serving is the only node that answers a write.
		serving string
		want    []clusters.Member
	}{
		"n1 replays its log":        {all, views{"n1": alone, "n2": all, "n3": all}, "n2", all},
		"and the others are down":   {all, views{"n1": alone}, "", nil},
		"the system removed two":    {all, views{"n1": alone, "n2": all, "n3": all}, "n1", alone},
		"the removals are known":    {alone, views{"n1": alone, "n2": all, "n3": all}, "", alone},
		"the members are unchanged": {all, views{"n1": all, "n2": all}, "", all},
	} {
		m := New(c.views, names, new(stubs), func(_ context.Context, node string) error {
			if node != c.serving {
				return errors.New("no leader")
			}
			return nil
		})
		for _, node := range names {
			m.note(node, c.lastSeen)
		}
		if got, err := m.present(t.Context()); !slices.Equal(got, c.want) || (err != nil) != (c.want == nil) {
			t.Errorf("%s: got %q and the error %v, want %q", name, Describe(got), err, Describe(c.want))
		}
	}
}
