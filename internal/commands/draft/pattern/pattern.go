// Package pattern finds the one template from which a text of each node follows, such as its list of peers.
//
// It splits the texts into tokens, replaces each list of nodes by a loop, and explains each remaining difference by a
// name, an address or a number of the node. A template is returned only if the template engine of system files expands
// it to the text of every node again, apart from which of its names a host has.
package pattern

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

// Break separates the arguments in a text, and in a template where the template may be split.
const Break = "\x00"

// Cluster describes the nodes to which texts refer.
type Cluster struct {
	// Names has one name for each node.
	Names []string
	// Hosts has the index of a node for each of its names and IP addresses.
	Hosts map[string]int
	// Ports must not be empty.
	Ports []Port
}

// Port is a named port, with its number on each node.
type Port struct {
	Name    string
	Numbers []int
}

// Template is a template for a system file.
type Template struct {
	Text string
	// IsFixed is true if the template is right only for the present number of nodes.
	IsFixed bool
	// IsReordered is true if the template lists the other nodes in another order than some text does.
	IsReordered bool
}

// row is a text that belongs to a node.
type row struct {
	node   int
	tokens []token
}

// Find returns the template for a text of each node. The label is the name of the setting. The result is false if no
// template gives these texts, as for an empty argument.
func (c *Cluster) Find(label string, texts []string) (Template, bool) {
	rows := make([]row, len(texts))
	for node, text := range texts {
		rows[node] = row{node, c.tokenize(label, text)}
	}
	for _, attempt := range []func([]row) (Template, bool){c.forAll, c.exceptFirst, c.oneByOne} {
		t, found := attempt(rows)
		t.Text = escapeBraces(t.Text)
		if found && lists.All(rows, func(r row) bool { return c.expandsTo(t, r) }) {
			return t, true
		}
	}
	return Template{}, false
}

// forAll returns a template without conditions.
func (c *Cluster) forAll(rows []row) (Template, bool) {
	for _, kinds := range listAttempts {
		t, found := fit(lists.Map(rows, func(r row) row { return c.withLoops(r, kinds) }))
		if found {
			t.IsReordered = slices.Contains(kinds, othersInAnyOrder)
			return t, true
		}
	}
	return Template{}, false
}

// exceptFirst returns a template in which the first node differs. It needs two further nodes to see their pattern.
func (c *Cluster) exceptFirst(rows []row) (Template, bool) {
	if len(rows) < 3 {
		return Template{}, false
	}
	first, _ := c.forAll(rows[:1])
	t, found := c.forAll(rows[1:])
	t.IsFixed = t.IsFixed || first.IsFixed
	switch {
	case first.Text == "":
		t.Text = block("if ne .Index 0", t.Text)
	case t.Text == "":
		t.Text = block("if eq .Index 0", first.Text)
	default:
		t.Text = block("if eq .Index 0", first.Text+"{{else}}"+t.Text)
	}
	return t, found
}

// oneByOne returns a template with a condition for each node.
func (c *Cluster) oneByOne(rows []row) (Template, bool) {
	t := Template{IsFixed: true}
	for _, r := range rows {
		if own, _ := fit([]row{r}); own.Text != "" {
			t.Text += block(fmt.Sprint("if eq .Index ", r.node), own.Text)
		}
	}
	return t, true
}

// block returns an action with a body. A template cannot be split there, so the body has {{arg}} between arguments.
func block(action, body string) string {
	return "{{" + action + "}}" + strings.ReplaceAll(body, Break, "{{arg}}") + "{{end}}"
}

// expandsTo reports whether a template gives the text of a node.
func (c *Cluster) expandsTo(t Template, r row) bool {
	ports := lists.Map(c.Ports, func(p Port) string { return p.Name })
	address := func(node, port string) string {
		return fmt.Sprint(node, ":", c.Ports[slices.Index(ports, port)].Numbers[slices.Index(c.Names, node)])
	}
	words, err := command.ExpandTemplate(strings.ReplaceAll(t.Text, Break, "{{arg}}"), c.Names, r.node, ports, address)
	got := tokenPattern.FindAllString(strings.Join(words, Break), -1)
	want := tokenPattern.FindAllString(textOf(r.tokens), -1)
	if t.IsReordered {
		slices.Sort(got)
		slices.Sort(want)
	}
	return err == nil && slices.Equal(got, want)
}
