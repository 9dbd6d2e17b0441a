package pattern

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// listKind says which nodes a list has.
type listKind int

const (
	allNodes listKind = iota
	otherNodes
	othersInAnyOrder
)

// listAttempts has the kinds of lists that are looked for, in the order of the attempts. Several are needed because one
// text is ambiguous: for the first node, its own address followed by the others looks like a list of all nodes.
var listAttempts = [][]listKind{{allNodes, otherNodes}, {otherNodes}, {allNodes}, {}, {othersInAnyOrder}}

// These are the most tokens that an item with its separator has, with and without a host or a port in it.
const (
	maxItemTokens       = 120
	maxIdentifierTokens = 8
)

// maxAnchors bounds the search in one text. A text with more gets no loops.
const maxAnchors = 200

// candidate is a guess that a text has a list: the token at anchor, and each one a stride later, belongs to the next of
// the nodes.
type candidate struct {
	kind           listKind
	nodes          []int
	anchor, stride int
}

// withLoops replaces the lists in a row by loops. Lists of mere identifiers come last, because they are less certain.
func (c *Cluster) withLoops(r row, kinds []listKind) row {
	isFirstIdentifier := func(t token) bool { return t.text == "0" || t.text == "1" || t.text == "2" }
	for _, isAnchor := range []func(token) bool{token.refersToNode, isFirstIdentifier} {
		if len(lists.Filter(r.tokens, isAnchor)) > maxAnchors {
			continue
		}
		for _, kind := range kinds {
			for at := 0; at < len(r.tokens); at++ {
				if !isAnchor(r.tokens[at]) {
					continue
				}
				if found, begin, end := c.loopAt(r, at, kind); found != "" {
					r.tokens = slices.Concat(r.tokens[:begin], []token{{kind: loop, text: found}}, r.tokens[end:])
					at = begin
				}
			}
		}
	}
	return r
}

// loopAt returns the loop for a list whose first item has the token at anchor, and the range of tokens that it
// replaces. The text is empty if there is no such list.
func (c *Cluster) loopAt(r row, anchor int, kind listKind) (text string, begin, end int) {
	var nodes []int
	for node := range c.Names {
		if kind == allNodes || node != r.node {
			nodes = append(nodes, node)
		}
	}
	for stride := 2; len(nodes) > 1 && stride <= maxItemTokens && anchor+stride*(len(nodes)-1) < len(r.tokens); stride++ {
		guess := candidate{kind, nodes, anchor, stride}
		if !guess.matchAnchors(r.tokens) {
			continue
		}
		if text, begin, end = guess.split(r.tokens); text != "" {
			break
		}
	}
	return text, begin, end
}

// matchAnchors reports whether the anchors can belong to the nodes, and puts the nodes into their order.
func (c *candidate) matchAnchors(tokens []token) bool {
	first := tokens[c.anchor]
	if !first.refersToNode() {
		return c.stride <= maxIdentifierTokens && tokens[c.anchor+c.stride] != first
	}
	var listed []int
	for i := range c.nodes {
		anchor := tokens[c.anchor+i*c.stride]
		if anchor.kind != first.kind || anchor.port != first.port {
			return false
		}
		listed = append(listed, anchor.node)
	}
	if c.kind == othersInAnyOrder && slices.Equal(slices.Sorted(slices.Values(listed)), c.nodes) {
		c.nodes = listed
	}
	return slices.Equal(listed, c.nodes)
}

// split finds where the items begin and end. It prefers the usual separators, and then the longest items.
func (c *candidate) split(tokens []token) (text string, begin, end int) {
	separators := []string{",", ";", "\n", Break, " ", ""}
	if !tokens[c.anchor].refersToNode() {
		separators = separators[:1]
	}
	for _, wanted := range separators {
		for length := c.stride - 1; length > 0; length-- {
			for begin = max(0, c.anchor-length+1); begin <= c.anchor; begin++ {
				end = begin + c.stride*(len(c.nodes)-1) + length
				if end > len(tokens) || !strings.HasPrefix(tokens[begin+length].text, wanted) {
					continue
				}
				if text = c.loopOver(tokens[begin:end], length); text != "" {
					return text, begin, end
				}
			}
		}
	}
	return "", 0, 0
}

// loopOver returns the loop for a list whose items have that length, or "" if they have no common template.
func (c *candidate) loopOver(list []token, length int) string {
	separator := list[length:c.stride]
	var items []row
	for i, node := range c.nodes {
		begin := i * c.stride
		if i > 0 && !slices.Equal(list[begin-len(separator):begin], separator) {
			return ""
		}
		items = append(items, row{node, list[begin : begin+length]})
	}
	// With two items, any text between them would pass for a separator.
	const punctuation = ",;|&+ \t\r\n\"'" + Break
	between := textOf(separator)
	if strings.Trim(between, punctuation) != "" {
		return ""
	}
	item, found := fit(items)
	if !found || item.IsFixed || !lists.All(list, func(t token) bool { return t.kind != loop }) {
		return ""
	}
	nodes := ".Others"
	if c.kind == allNodes {
		nodes = ".Peers"
	}
	if between == "," {
		return block("range "+nodes, item.Text+"{{.Comma}}")
	}
	return block("range $i, $_ := "+nodes, block("if $i", between)+item.Text)
}
