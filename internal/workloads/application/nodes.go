package application

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/workloads/jsondiff"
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

// nodeField is a field in the answers of one read, to all keys.
type nodeField struct{ read, field string }

func nodeFieldOf(a *answer, path jsondiff.Path) nodeField {
	return nodeField{a.request.Name, jsondiff.Difference{Path: path}.Field("")}
}

// fieldHistory is what the answers have shown of a field that may describe a node. It tells such a field from data. All
// nodes have the same data at some time, at the latest when one gets the snapshot of another, whereas no two nodes ever
// have the same ID, and no two leaders the same term.
type fieldHistory struct {
	// byNode has the node that has answered with each value, and byLeader has only the answers of leaders.
	byNode, byLeader map[string]string
	// These are set once two nodes, or two leaders, have had the same value.
	nodesShare, leadersShare bool
	// latest is the value in the latest answer.
	latest string
	// isData is set once the value has differed between two keys, or has been refuted as a node's own in another way.
	isData bool
	// followsChanges is set once changes have altered the value.
	followsChanges bool
}

func (c *Comparison) noteOwnValues(a answer) {
	isShared := func(owner map[string]string, value string) bool {
		if owner[value] == "" {
			owner[value] = a.node
		}
		return owner[value] != a.node
	}
	eachNodeField(&a, func(path jsondiff.Path, value string) {
		field := nodeFieldOf(&a, path)
		h := c.fields[field]
		if h == nil {
			h = &fieldHistory{byNode: make(map[string]string), byLeader: make(map[string]string)}
			c.fields[field] = h
		}
		h.nodesShare = h.nodesShare || isShared(h.byNode, value)
		h.leadersShare = h.leadersShare || a.node == a.leader && isShared(h.byLeader, value)
		h.latest = value
	})
}

func eachNodeField(a *answer, visit func(path jsondiff.Path, value string)) {
	jsondiff.Scalars(jsondiff.Path{}, a.document, func(path jsondiff.Path, value string) {
		if MayDescribeNode(path) {
			visit(path, value)
		}
	})
}

// varying returns the fields for which a node has had several values in some answers.
func (c *Comparison) varying(answers []answer) (found []*fieldHistory) {
	type place struct {
		nodeField
		node string
	}
	values := make(map[place]string)
	for _, a := range answers {
		eachNodeField(&a, func(path jsondiff.Path, value string) {
			at := place{nodeFieldOf(&a, path), a.node}
			if earlier, has := values[at]; has && earlier != value {
				found = append(found, c.fields[at.nodeField])
			}
			values[at] = value
		})
	}
	return found
}

// noteData marks the fields that differ between the answers to different keys.
func (c *Comparison) noteData(answers []answer) {
	for _, h := range c.varying(answers) {
		h.isData = true
	}
}

// describesNode returns what a field says about a node, if all answers so far allow that its two values are no data. It
// returns "" otherwise. A name alone is never enough: the field must also have behaved as its name says.
//
// The counter-example is a value that Apply takes from its node, such as the local time. It differs on each node too,
// but it also differs between keys, or the next change moves it, or a snapshot copies it to another node.
func (c *Comparison) describesNode(d difference) string {
	h := c.fields[nodeFieldOf(d.recorded, d.Path)]
	if h == nil || h.isData || d.Kind != jsondiff.Value {
		return ""
	}
	isNode := func(value string) bool { return slices.Contains(c.nodes, strings.Trim(value, `"`)) }
	onlyRises := isLess(d.A, d.B) && !isLess(h.latest, d.B)
	isLeadersValue := h.byLeader[d.A] == d.recorded.leader && h.byLeader[d.B] == d.leader
	// A change raises an index in the log too, but not the term.
	isCounter := IsLogIndex(d.Path) || termName.MatchString(d.Path.Name()) && !h.followsChanges
	switch {
	case isCounter && onlyRises:
		return "it is the term or an index in the log of the node that answers"
	case h.followsChanges:
		return ""
	case isNode(d.A) && isNode(d.B):
		return "it names a node"
	case roleValue.MatchString(d.A) && roleValue.MatchString(d.B),
		leaderFlag.MatchString(d.Path.Name()) && (d.A == "true" || d.B == "true"):
		return "it is the role of the node that answers"
	case !h.nodesShare && hasSeveralNodes(h.byNode):
		return "it depends only on the node that answers"
	case !h.leadersShare && isLeadersValue && hasSeveralNodes(h.byLeader):
		return "it depends only on the node that leads"
	}
	return ""
}

func isLess(a, b string) bool {
	first, errFirst := strconv.Atoi(strings.Trim(a, `"`))
	second, errSecond := strconv.Atoi(strings.Trim(b, `"`))
	return errFirst == nil && errSecond == nil && first < second
}

func hasSeveralNodes(owner map[string]string) bool {
	return len(lists.Set(slices.Collect(maps.Values(owner)))) > 1
}

func (c *Comparison) leaveOutNodeField(d difference, why string) {
	c.leaveOut(d, grounds.ByFact("node-field"), why)
}

// decideDeferred leaves out the deferred fields that still describe a node after the steps, and after further changes.
func (c *Comparison) decideDeferred(ctx context.Context, isComplete bool) {
	deferred := lists.Filter(c.deferred, func(d difference) bool { return d.after != "" && c.counts(d) })
	c.deferred = nil
	if len(deferred) == 0 {
		return
	}
	isTested := isComplete && c.noteChangedFields(ctx)
	for _, d := range deferred {
		if c.describesNode(d) == "" {
			c.fields[nodeFieldOf(d.recorded, d.Path)].isData = true
		}
	}
	for _, d := range deferred {
		switch why := c.describesNode(d); {
		case why == "" || isComplete && !isTested:
			c.found = append(c.found, d)
		case isTested:
			c.leaveOutNodeField(d, why)
		}
	}
}

// noteChangedFields marks the fields that changes affect, and reports whether the cluster has served.
func (c *Comparison) noteChangedFields(ctx context.Context) bool {
	if !c.readAll(ctx) {
		return false
	}
	before := c.recorded
	if !c.Change(ctx) || !c.Record(ctx) {
		return false
	}
	for _, h := range c.varying(slices.Concat(before, c.recorded)) {
		h.followsChanges = true
	}
	return true
}

// surveyNodes finds the nodes that answer reads. A field that describes a node in the answers to several keys is left
// out at once, because a restart may give one node the value that another had, as with the ID of a process.
func (c *Comparison) surveyNodes(ctx context.Context) {
	var all []answer
	for _, node := range c.cluster.Present() {
		before := len(all)
		for _, recorded := range c.recorded {
			got, err := c.ask(ctx, recorded.read, node)
			if err != nil {
				break
			}
			all = append(all, got)
		}
		if len(all) > before {
			c.readers = append(c.readers, node)
		}
	}
	if len(c.readers) < 2 {
		c.readers = nil
		return
	}
	// A follower may still be catching up, so its answers do not prove that a field is data.
	varying := c.varying(all)
	answersWith := make(map[jsondiff.Path]int)
	for i := range c.recorded {
		eachNodeField(&c.recorded[i], func(path jsondiff.Path, _ string) {
			d := difference{Path: path, Kind: jsondiff.Value, recorded: &c.recorded[i]}
			h := c.fields[nodeFieldOf(d.recorded, path)]
			answersWith[path]++
			if why := c.describesNode(d); why != "" && answersWith[path] > 1 && !slices.Contains(varying, h) {
				c.leaveOutNodeField(d, why)
			}
		})
	}
}
