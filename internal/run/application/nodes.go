package application

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/jsondiff"
)

// MayDescribeNode reports whether a field is where servers say something about themselves, as in "header.member".
func MayDescribeNode(path jsondiff.Path) bool {
	return !path.InArray && path.String() != "" && strings.Count(path.String(), ".") <= 1
}

var (
	roleValue  = lazy.Compile(`(?i)^"?(state|role)?_?(leader|follower|(pre)?.?candidate|learner)"?$`)
	termName   = lazy.Compile(`(?i)^(raft|current|leader)?[_-]?term$`)
	indexName  = lazy.Compile(`(?i)^(raft)?[_-]?((applied|commit|committed)[_-]?index|last[_-]?applied([_-]?index)?)$`)
	leaderFlag = lazy.Compile(`(?i)^(is|am|i_?am)?[_-]?(raft)?[_-]?(leader|leads|leading|follower)$`)
)

// IsLogIndex reports whether a field is named like a node's commit index or applied index, which every election raises.
func IsLogIndex(path jsondiff.Path) bool { return indexName.MatchString(path.Name()) }

// describesNode returns why the two values of a difference cannot be data. It is empty if they can.
func (c *Comparison) describesNode(d difference) string {
	isNode := func(value string) bool { return slices.Contains(c.nodes, strings.Trim(value, `"`)) }
	switch {
	case !MayDescribeNode(d.Path):
		return ""
	case isNode(d.A) && isNode(d.B):
		return "it names a node"
	case roleValue.MatchString(d.A) && roleValue.MatchString(d.B),
		leaderFlag.MatchString(d.Path.Name()) && (d.A == "true" || d.B == "true"):
		return "it is the role of the node that answers"
	case termName.MatchString(d.Path.Name()) && hasRisen(d) && !c.owners[nodeFieldOf(d.recorded, d.Path)].isData:
		return "it is the term of the node that answers"
	case IsLogIndex(d.Path) && hasRisen(d) && !c.owners[nodeFieldOf(d.recorded, d.Path)].isData:
		return "it is an index in the log of the node that answers"
	}
	return ""
}

func hasRisen(d difference) bool {
	before, errBefore := strconv.Atoi(strings.Trim(d.A, `"`))
	after, errAfter := strconv.Atoi(strings.Trim(d.B, `"`))
	return d.Kind == jsondiff.Value && errBefore == nil && errAfter == nil && after > before
}

// nodeField is a field in the answers of one read, to all keys.
type nodeField struct{ read, field string }

func nodeFieldOf(a *answer, path jsondiff.Path) nodeField {
	return nodeField{a.request.Name, jsondiff.Difference{Path: path}.Field("")}
}

// owners tells a field that describes a node from data. All nodes have the same data at some time, at the latest when
// one gets the snapshot of another, whereas no two nodes ever have the same ID, and no two leaders the same term.
type owners struct {
	// byNode has the node that has answered with each value, and byLeader has only the answers of leaders.
	byNode, byLeader map[string]string
	// These are set once two nodes, or two leaders, have had the same value.
	nodesShare, leadersShare bool
	isData                   bool
}

func (c *Comparison) noteOwnValues(a answer) {
	isShared := func(owner map[string]string, value string) bool {
		if owner[value] == "" {
			owner[value] = a.node
		}
		return owner[value] != a.node
	}
	eachNodeField(&a, func(field nodeField, value string) {
		o := c.owners[field]
		if o == nil {
			o = &owners{byNode: make(map[string]string), byLeader: make(map[string]string)}
			c.owners[field] = o
		}
		o.nodesShare = o.nodesShare || isShared(o.byNode, value)
		o.leadersShare = o.leadersShare || a.node == a.leader && isShared(o.byLeader, value)
	})
}

func eachNodeField(a *answer, visit func(field nodeField, value string)) {
	jsondiff.Scalars(jsondiff.Path{}, a.document, func(path jsondiff.Path, value string) {
		if MayDescribeNode(path) {
			visit(nodeFieldOf(a, path), value)
		}
	})
}

// noteData marks the fields for which a node has had several values in some answers, as for different keys.
func (c *Comparison) noteData(answers []answer) {
	type place struct {
		nodeField
		node string
	}
	values := make(map[place]string)
	for _, a := range answers {
		eachNodeField(&a, func(field nodeField, value string) {
			if earlier, has := values[place{field, a.node}]; has && earlier != value {
				c.owners[field].isData = true
			}
			values[place{field, a.node}] = value
		})
	}
}

// mayBeOwnValue reports whether all answers so far allow that a difference is in a value of the node or its leader.
func (c *Comparison) mayBeOwnValue(d difference) bool {
	o := c.owners[nodeFieldOf(d.recorded, d.Path)]
	if o == nil || o.isData || d.Kind != jsondiff.Value {
		return false
	}
	hasSeveralNodes := func(owner map[string]string) bool {
		return len(lists.Set(slices.Collect(maps.Values(owner)))) > 1
	}
	isLeadersValue := o.byLeader[d.A] == d.recorded.leader && o.byLeader[d.B] == d.leader
	return !o.nodesShare && hasSeveralNodes(o.byNode) || !o.leadersShare && isLeadersValue && hasSeveralNodes(o.byLeader)
}

// decideDeferred leaves out the deferred fields that no change affects, and that the steps have not shown to be data.
// A time that Apply has taken from the clock differs on each node too, but the next change moves it.
func (c *Comparison) decideDeferred(ctx context.Context, isComplete bool) {
	deferred := lists.Filter(c.deferred, func(d difference) bool { return d.after != "" && c.counts(d) })
	c.deferred = nil
	if len(deferred) == 0 {
		return
	}
	isTested := isComplete && c.noteChangedFields(ctx)
	for _, d := range deferred {
		if !c.mayBeOwnValue(d) {
			c.owners[nodeFieldOf(d.recorded, d.Path)].isData = true
		}
	}
	for _, d := range deferred {
		switch {
		case !c.mayBeOwnValue(d) || isComplete && !isTested:
			c.found = append(c.found, d)
		case isTested:
			c.leaveOut(d, "it depends only on the node that answers or leads")
		}
	}
}

// noteChangedFields marks the fields that changes affect as data, and reports whether the cluster has served.
func (c *Comparison) noteChangedFields(ctx context.Context) bool {
	if !c.readAll(ctx) {
		return false
	}
	before := c.recorded
	if !c.Change(ctx) || !c.Record(ctx) {
		return false
	}
	c.noteData(slices.Concat(before, c.recorded))
	return true
}

// minAnswersOfNode is the number of answers with one value that shows that a field does not belong to their data.
const minAnswersOfNode = 2

// surveyNodes finds the nodes that answer reads. It leaves out the fields that describe the answering node, which have
// one value in all answers of a node, and another value on each node.
func (c *Comparison) surveyNodes(ctx context.Context) {
	var byNode []map[jsondiff.Path][]string
	for _, node := range c.cluster.Present() {
		if values, answers := c.valuesOn(ctx, node); answers {
			c.readers = append(c.readers, node)
			byNode = append(byNode, values)
		}
	}
	if len(c.readers) < 2 {
		c.readers = nil
		return
	}
	for i := range c.recorded {
		jsondiff.Scalars(jsondiff.Path{}, c.recorded[i].document, func(path jsondiff.Path, _ string) {
			var seen []string
			for _, values := range byNode {
				own := values[path]
				if len(own) < minAnswersOfNode || slices.Min(own) != slices.Max(own) || slices.Contains(seen, own[0]) {
					return
				}
				seen = append(seen, own[0])
			}
			d := difference{Difference: jsondiff.Difference{Path: path}, recorded: &c.recorded[i]}
			c.leaveOut(d, "it depends only on the node that answers")
		})
	}
}

// valuesOn returns the values that may describe a node in all of its answers, and whether it has given any.
func (c *Comparison) valuesOn(ctx context.Context, node string) (values map[jsondiff.Path][]string, answers bool) {
	values = make(map[jsondiff.Path][]string)
	for _, recorded := range c.recorded {
		got, err := c.ask(ctx, recorded.read, node)
		if err != nil {
			break
		}
		answers = true
		jsondiff.Scalars(jsondiff.Path{}, got.document, func(path jsondiff.Path, text string) {
			if MayDescribeNode(path) {
				values[path] = append(values[path], text)
			}
		})
	}
	return values, answers
}
