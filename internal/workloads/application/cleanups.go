package application

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/workloads/jsondiff"
)

// leaveOutCleanup leaves out the differences under a new leader if they look like a cleanup, which many applications
// start after an election. The run is then unknown, unless the system file says that values may vanish.
//
// These bugs remove data under a new leader too, and are still accused. State that only the old leader had is missing
// entirely, nodes that evict at random have gained as well as lost, and a wrong snapshot must have been loaded.
func (c *Comparison) leaveOutCleanup(found []difference) {
	removals := lists.Filter(found, isRemoval)
	isInReducedAnswer := func(d difference) bool {
		return slices.ContainsFunc(removals, func(removal difference) bool { return removal.recorded == d.recorded })
	}
	for _, d := range found {
		// A value in a reduced answer may be a count or a sum of what has vanished.
		isOfCleanup := isRemoval(d) || d.Kind == jsondiff.Value && isInReducedAnswer(d)
		hasSnapshot := c.cluster.HasLoadedSnapshot(d.node, d.recorded.key.changed)
		if !isOfCleanup || hasSnapshot || c.isKeptForEver(d.recorded.request) {
			return
		}
	}
	excuse := grounds.ByStatement("stated-cleanup")
	if !slices.ContainsFunc(c.requests, func(r declared.Request) bool { return r.Retention.IsStated() }) {
		if !slices.ContainsFunc(removals, func(d difference) bool { return c.keepsNewerData(d, found) }) {
			return
		}
		excuse = grounds.ByGuess("cleanup", "give the change `retention` if it keeps only some values, or `shown-by` if "+
			"it keeps all")
	}
	for _, d := range found {
		c.leaveOut(d, excuse, "old data vanishes under a new leader")
	}
}

// isRemoval reports whether a whole answer has vanished, or a list has become shorter.
func isRemoval(d difference) bool {
	return d.Kind == jsondiff.Presence && d.Path.String() == "" && d.B == "missing" ||
		d.Kind == jsondiff.Length && isLess(d.B, d.A)
}

func (c *Comparison) isKeptForEver(read *declared.Request) bool {
	return slices.ContainsFunc(c.requests, func(r declared.Request) bool {
		return r.ShownBy == read.Name && !r.Retention.IsStated()
	})
}

// keepsNewerData reports whether the read of a removal still shows data that is at least as new.
func (c *Comparison) keepsNewerData(removal difference, found []difference) bool {
	if removal.Kind == jsondiff.Length && removal.B != "0" {
		return true
	}
	for i := range c.recorded {
		other := &c.recorded[i]
		hasData := false
		jsondiff.Scalars(jsondiff.Path{}, other.document, func(path jsondiff.Path, _ string) {
			hasData = hasData || path.InArray || removal.Kind == jsondiff.Presence
		})
		isNewer := other.request == removal.recorded.request && other.key.changed >= removal.recorded.key.changed
		if hasData && isNewer && !slices.ContainsFunc(found, func(d difference) bool { return d.recorded == other }) {
			return true
		}
	}
	return false
}
