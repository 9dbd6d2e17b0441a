package machines

import (
	"fmt"
	"strconv"

	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/workloads/jsondiff"
)

// content is a result or a snapshot. It is decoded only when it is needed, because most are equal on all nodes.
type content struct {
	data                []byte
	document            any
	isParsed, hasFields bool
	values              map[string]bool
	// compared has the differences from other contents, because each pair is needed several times.
	compared map[*content][]difference
}

// decode reports whether the content is JSON or gob. Any other format is compared by its bytes.
func (c *content) decode() bool {
	if !c.isParsed {
		c.isParsed = true
		c.document, c.hasFields = jsondiff.Parse(c.data)
		if !c.hasFields {
			c.document, c.hasFields = decodeGob(c.data)
		}
	}
	return c.hasFields
}

// has reports whether a value occurs anywhere in the content.
func (c *content) has(value string) bool {
	if !c.decode() {
		return containsEncoded(c.data, value)
	}
	if c.values == nil {
		c.values = valuesIn(c.document)
	}
	return c.values[value]
}

// difference is a place at which two contents differ, with their values there.
type difference struct {
	jsondiff.Difference
	a, b any
}

// Two snapshots of an unknown format have a single difference, which is of one of these kinds.
const (
	otherBytes     jsondiff.Kind = "the bytes of "
	reorderedBytes jsondiff.Kind = "the order of the bytes of "
)

func (d difference) isOfBytes() bool { return d.Kind == otherBytes || d.Kind == reorderedBytes }

// isOrder reports whether the difference may come from a map whose entries were written in another order.
func (d difference) isOrder() bool { return d.Kind == jsondiff.Order || d.Kind == reorderedBytes }

func (d difference) field() string { return d.Field("the value") }

// allDifferences compares two contents whose bytes differ.
func allDifferences(a, b *content) (found []difference) {
	if !a.decode() || !b.decode() {
		d := difference{jsondiff.Difference{Kind: otherBytes}, a.data, b.data}
		if countBytes(a.data) == countBytes(b.data) {
			d.Kind = reorderedBytes
		}
		return []difference{d}
	}
	jsondiff.Walk(a.document, b.document, func(d jsondiff.Difference, a, b any) {
		found = append(found, difference{d, a, b})
	})
	return found
}

func countBytes(data []byte) (counts [256]int) {
	for _, value := range data {
		counts[value]++
	}
	return counts
}

// describe returns the difference with both values. whereA and whereB follow them, as in "on n1".
func (d difference) describe(whereA, whereB string) string {
	if !d.isOfBytes() {
		const most = 70 // so that a warning has room for its advice
		a, b := d.Shown()
		return fmt.Sprintf("%s is %s %s and %s %s", d.Place("the value"), words.Short(a, most), whereA,
			words.Short(b, most), whereB)
	}
	// Secrets are hidden first, because an excerpt could end within one.
	a, b := secrets.Hide(string(d.a.([]byte))), secrets.Hide(string(d.b.([]byte)))
	const before, length = 12, 32
	offset := 0
	for offset < min(len(a), len(b)) && a[offset] == b[offset] {
		offset++
	}
	offset = max(0, offset-before)
	excerpt := func(data string) string { return strconv.QuoteToASCII(data[offset:min(offset+length, len(data))]) }
	return fmt.Sprintf("the bytes from offset %d are %s %s and %s %s", offset, excerpt(a), whereA, excerpt(b), whereB)
}

// between describes a difference between the records of two machines, which may be of one node.
func (d difference) between(a, b *record) string {
	if a.machine.node == b.machine.node {
		return d.describe("on "+a.machine.node, "in another of its processes")
	}
	return d.describe("on "+a.machine.node, "on "+b.machine.node)
}
