package conform

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/systems"
)

// A run accuses a correct system of two leaders, or of wrong revisions, if it takes several Raft groups for one. Each
// sign of further groups can also be a bug of the system, so it only leads to a warning.

const sampledKeys = 16 // two groups of equal size both get one, except in one case of 30,000

// usualLeaderLine matches what etcd-raft logs, for adapters without a pattern of their own.
var usualLeaderLine = regexp.MustCompile(`became leader at term (\d+)`)

// groupsAreDeclared is the last test, so that the logs have the elections of all others.
func groupsAreDeclared(ctx context.Context, b *bench) (Outcome, string) {
	for _, look := range []func(context.Context) string{b.groupsInStatus, b.groupsInLogs, b.groupsInAnswers} {
		if sign := look(ctx); sign != "" {
			return Warning, sign + ". If a node has several Raft groups, describe them (docs/administration.md)"
		}
	}
	if names := b.Groups.Names; len(names) > 0 {
		return result(Kept, "%d groups, and a key is known for %d of them", len(names), len(b.Groups.Keys()))
	}
	return Kept, "no sign of a Raft group that is not declared"
}

// groupsInStatus compares the groups that the nodes report with those that are declared.
func (b *bench) groupsInStatus(ctx context.Context) string {
	if b.Status == nil {
		return ""
	}
	nodes := b.Cluster.Nodes()
	declared := lists.Set(b.Groups.Names)
	for _, node := range nodes {
		askCtx, cancel := context.WithTimeout(ctx, operationLimit)
		status, err := b.Status(askCtx, node)
		cancel()
		if err == nil && status.Groups == nil && len(declared) > 1 {
			return fmt.Sprintf("%d groups are declared, but the status of %s names none", len(declared), node)
		}
		for _, g := range status.EachGroup() {
			name := histories.GroupName(g.Group)
			if len(declared) > 0 && !declared[name] {
				return fmt.Sprintf("%s reports the group %.80s, which is not declared", node, name)
			}
			if at := slices.IndexFunc(g.Members, func(m string) bool { return !slices.Contains(nodes, m) }); at >= 0 {
				return fmt.Sprintf("the member %.80s of the group %.80s is no node", g.Members[at], name)
			}
		}
	}
	return ""
}

// groupsInLogs looks for a term that was won more often than there are groups.
func (b *bench) groupsInLogs(ctx context.Context) string {
	if b.Log == nil {
		return ""
	}
	can := systems.CapabilitiesOf(b.System)
	if can.LeaderLine == nil && can.RoleLine == nil {
		can.LeaderLine = usualLeaderLine
	}
	winners := make(map[uint64][]string) // by term, from the lines that name no group
	for _, node := range b.Cluster.Nodes() {
		b.Log(ctx, node, func(line string) {
			r, leads, _ := loglines.ParseRole(can.LeaderLine, can.RoleLine, line)
			repeated := r.Value != "" && slices.Contains(winners[r.Number], node) // a node may log its role at any time
			if leads && r.Group == "" && !repeated {
				winners[r.Number] = append(winners[r.Number], node)
			}
		})
	}
	allowed := max(1, can.Groups, len(b.Groups.Names))
	// A system may log each election twice, so a node's second line counts only if some election has a single one.
	logsOnce := slices.ContainsFunc(slices.Collect(maps.Values(winners)), func(nodes []string) bool {
		return len(nodes) == 1
	})
	for _, term := range slices.Sorted(maps.Keys(winners)) {
		nodes := winners[term]
		different := slices.Compact(slices.Clone(nodes))
		if len(different) > allowed || len(nodes) > allowed && logsOnce {
			return fmt.Sprintf("the logs of %s have %d elections of a leader in term %d", lists.And(different), len(nodes), term)
		}
	}
	return ""
}

// groupsInAnswers writes twice to keys that are supposed to be in one group. Their revisions must increase, and the
// nodes must not send each key to its own leader.
func (b *bench) groupsInAnswers(ctx context.Context) string {
	if !b.marks.InRegisters() { // a revision may mean something else, such as the token of one lock
		return ""
	}
	c, err := b.open(b.Cluster.Nodes()[0])
	if err != nil {
		return "" // other tests report that
	}
	defer c.close()
	type answer struct {
		key, node string
		revision  int64
	}
	var keys []string
	for range sampledKeys {
		keys = append(keys, b.key())
	}
	last := make(map[string]answer)  // by group
	first := make(map[string]string) // the node of each key's first write
	moves := 0                       // between the same nodes in both rounds
	for _, key := range slices.Concat(keys, keys) {
		reply, err := c.put(ctx, key, b.value())
		if err != nil {
			return ""
		}
		group := ""
		if b.Groups.Of != nil {
			group = b.Groups.Of(key)
		}
		before := last[group]
		now := answer{key, c.served, reply.Revision}
		if now.revision != 0 && now.revision <= before.revision {
			return fmt.Sprintf("a write to %s had the revision %d, and a later one to %s the revision %d, so they are not "+
				"counted in one log", before.key, before.revision, key, now.revision)
		}
		if now.node != before.node && first[key] == now.node && first[before.key] == before.node {
			moves++
			if moves > 1 { // an election causes one
				return fmt.Sprintf("%s is the leader for the key %s, but %s for %s", before.node, before.key, now.node, key)
			}
		}
		last[group] = now
		first[key] = cmp.Or(first[key], now.node)
	}
	return ""
}

// eachGroup returns the status of each Raft group. The only one of a node has no name.
func eachGroup(status histories.Status) []histories.GroupStatus {
	if status.Groups == nil {
		return []histories.GroupStatus{{Status: status}}
	}
	return *status.Groups
}

// inGroup returns the beginning of a finding about one of several groups.
func inGroup(group string) string {
	if group == "" {
		return ""
	}
	return fmt.Sprintf("in group %.80s: ", group)
}
