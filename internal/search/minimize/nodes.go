package minimize

import (
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// usualNodes is the smallest size with which nearly every system starts.
const usualNodes = 3

// nodeName matches the name of a node, such as n1.
var nodeName = lazy.Compile(`\bn\d+\b`)

// paramsWithNodes are the parameters of a step that can name nodes, each in a comma-separated list.
var paramsWithNodes = []string{"pairs", "chain"}

// fewerNodes returns the case with fewer nodes, the fewest first. Many systems do not start with fewer than three, so
// only a case with at most three gets fewer. The nodes that steps name are renamed to the remaining ones where
// possible, and a step that becomes impossible is removed.
func fewerNodes(c Case) (cases []Case) {
	named := nodesNamedBy(c.Steps)
	minNodes := usualNodes
	if c.Nodes <= usualNodes {
		minNodes = 1
	}
	for n := minNodes; n < c.Nodes; n++ {
		nodes := plans.NodeNames(n)
		names := newNames(named, nodes)
		smaller := c
		smaller.Nodes = n
		smaller.Steps = nil
		for _, step := range c.Steps {
			if step, possible := renamed(step, names, nodes); possible {
				smaller.Steps = append(smaller.Steps, step)
			}
		}
		cases = append(cases, smaller)
	}
	return cases
}

// nodesNamedBy returns the nodes that the steps name, in the order of their first use.
func nodesNamedBy(steps []schedule.Step) (named []string) {
	for _, step := range steps {
		texts := []string{step.Target}
		for _, param := range paramsWithNodes {
			texts = append(texts, step.Params[param])
		}
		for _, text := range texts {
			for _, node := range nodeName.FindAllString(text, -1) {
				if !slices.Contains(named, node) {
					named = append(named, node)
				}
			}
		}
	}
	return named
}

// newNames maps the named nodes to the remaining ones. A node that remains keeps its name, and the others take the
// names that no step uses. If there are too few of those, the last nodes get no name.
func newNames(named, remaining []string) map[string]string {
	names := make(map[string]string)
	unused := schedule.Without(remaining, named)
	for _, node := range named {
		if slices.Contains(remaining, node) {
			names[node] = node
		} else if len(unused) > 0 {
			names[node] = unused[0]
			unused = unused[1:]
		}
	}
	return names
}

// renamed returns the step with the new names of its nodes, and reports whether it is still valid for a cluster of the
// given nodes. An item of a list is dropped if it has a node without a new name.
func renamed(step schedule.Step, names map[string]string, nodes []string) (_ schedule.Step, possible bool) {
	if step.Target, possible = renamedList(step.Target, names); !possible {
		return step, false
	}
	step.Params = maps.Clone(step.Params)
	for _, param := range paramsWithNodes {
		list, has := step.Params[param]
		if !has {
			continue
		}
		if step.Params[param], possible = renamedList(list, names); !possible {
			return step, false
		}
	}
	alone := schedule.Schedule{Steps: []schedule.Step{step}}
	return step, alone.Validate(nodes, 0) == nil
}

// renamedList gives the nodes in a comma-separated list their new names, and drops the items that have a node without
// one. It returns false if it has dropped all items. A text without nodes, such as "leader" or "", stays as it is.
func renamedList(list string, names map[string]string) (_ string, ok bool) {
	newName := func(node string) string { return names[node] }
	lacksName := func(node string) bool { return names[node] == "" }
	var kept []string
	for item := range strings.SplitSeq(list, ",") {
		if !slices.ContainsFunc(nodeName.FindAllString(item, -1), lacksName) {
			kept = append(kept, nodeName.ReplaceAllStringFunc(item, newName))
		}
	}
	return strings.Join(kept, ","), len(kept) > 0
}
