package application

import (
	"context"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/run/jsondiff"
)

// mayDescribeNode reports whether a field is where servers say something about themselves, as in "header.member".
func mayDescribeNode(path jsondiff.Path) bool {
	return !path.InArray && path.String() != "" && strings.Count(path.String(), ".") <= 1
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
		jsondiff.Scalars(c.recorded[i].document, func(path jsondiff.Path, _ string) {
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
		jsondiff.Scalars(got.document, func(path jsondiff.Path, text string) {
			if mayDescribeNode(path) {
				values[path] = append(values[path], text)
			}
		})
	}
	return values, answers
}
