package verdict

import (
	"cmp"
	"context"
	"regexp"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// unmatched returns advice on the selectors of the system file that have found no leader or no term in a run whose
// cluster has served. unused is one of them that has certainly kept a check from running, or "" if there is none.
func unmatched(run *rundir.Run, o Options) (advice []string, unused string) {
	var ok, terms int
	answering := make(map[string]bool)
	leaders := make(map[string]string) // This is the latest leader of each Raft group.
	hasNewLeader := false
	for i := range run.History.Events {
		e := &run.History.Events[i]
		if e.Process >= 0 && e.Type == histories.OK {
			ok++
		}
		if e.Status == nil || !e.Status.Up {
			continue
		}
		answering[e.Node] = true
		for _, status := range append([]histories.GroupStatus{{Status: *e.Status}}, e.Status.EachGroup()...) {
			isOfGroup := status.Group != "" || e.Status.Groups == nil
			if status.Role == "leader" {
				hasNewLeader = hasNewLeader || isOfGroup && cmp.Or(leaders[status.Group], e.Node) != e.Node
				leaders[status.Group] = e.Node
			}
			if status.Term > 0 {
				terms++
			}
		}
	}
	if ok < minSample {
		return nil, ""
	}
	addAdvice := func(isCertain bool, text string) {
		advice = append(advice, text)
		if isCertain {
			unused = text
		}
	}
	if d := o.Declared; d.StatusLeader != "" && len(answering) > 0 && len(leaders) == 0 {
		// The leader may be a node that has not answered, and a single node may call itself something else.
		hasAskedAll := len(answering) > 1 && len(answering) == len(run.Facts.Nodes)
		addAdvice(hasAskedAll, "`status.leader` gave true for no node, so no fault can aim at the leader: "+
			"compare "+d.StatusLeader+" with a node's answer to `status`, in which the template finds the fields below "+
			".Answer")
	}
	if d := o.Declared; d.StatusTerm != "" && len(answering) > 0 && terms == 0 {
		// The first term of a system may be 0, but a new leader needs another one.
		addAdvice(hasNewLeader, "`status.term` selected no term in any answer, so terms are not checked: compare "+
			d.StatusTerm+" with a node's answer to `status`")
	}
	return advice, unused
}

// addLines adds what the run has shown of the patterns by which the system file finds the roles in the logs.
func (t *trial) addLines(ctx context.Context, features rundir.Features) {
	if !t.options.HasSystemFile || len(t.Logs) == 0 {
		return
	}
	patterns := map[string]*regexp.Regexp{"leader-line": t.options.LeaderLine, "role-line": t.options.RoleLine}
	for key, pattern := range patterns {
		switch {
		case pattern == nil:
		case anyLineMatches(ctx, t.Logs, pattern):
			features[key] = rundir.Feature{Worked: 1}
		case t.usage.ok >= minSample:
			features[key] = rundir.Feature{Doubted: 1, Doubt: "`" + key + "` matches no line of any log, so it reveals no " +
				"leader: compare " + pattern.String() + " with nodes/*/db.log in the run directory"}
		}
	}
}

// anyLineMatches reports whether a pattern may match a line of one of the files.
func anyLineMatches(ctx context.Context, paths map[string]string, pattern *regexp.Regexp) (matches bool) {
	for _, path := range paths {
		err := checkers.EachLine(ctx, path, func(_ int, line string) { matches = matches || pattern.MatchString(line) })
		if matches || err != nil {
			return true
		}
	}
	return false
}
