package ranges

import (
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// itemID identifies an item of a space.
type itemID struct {
	space string
	item  int64
}

// itemChanges is what a final read of one item must agree with.
type itemChanges struct {
	// last is the acknowledged change that began last, or nil.
	last *histories.Operation
	// puts has the put of each value, and deletes has the deletes, unless they have certainly failed.
	puts    map[int64]*histories.Operation
	deletes []*histories.Operation
}

// checkFinalReads reports each item whose last final read on a node returns a state that an acknowledged change had
// replaced. The watches cannot show that, because a node may deliver a change and lose it afterwards.
func checkFinalReads(found *checkers.Findings, operations []histories.Operation) {
	changes := changesByItem(operations)
	type place struct {
		itemID
		node string
	}
	isJudged := make(map[place]bool)
	for i := range slices.Backward(operations) {
		read := &operations[i]
		if read.F != Range || !read.Final || read.Type != histories.OK {
			continue
		}
		for _, item := range itemsOf(read) {
			at := place{itemID{read.Key, item}, read.Node}
			c := changes[at.itemID]
			if !isJudged[at] && c != nil && c.isMissedBy(read, item) {
				found.Add("lost write", []histories.Operation{*c.last, *read},
					"a final read%s misses the acknowledged %s of item %d of %s", checkers.On(*read), c.last.F, item, read.Key)
			}
			isJudged[at] = true
		}
	}
}

func changesByItem(operations []histories.Operation) map[itemID]*itemChanges {
	all := make(map[itemID]*itemChanges)
	for i := range operations {
		op := &operations[i]
		if op.F == Range || op.Type == histories.Fail {
			continue
		}
		for _, item := range itemsOf(op) {
			id := itemID{op.Key, item}
			if all[id] == nil {
				all[id] = &itemChanges{puts: make(map[int64]*histories.Operation)}
			}
			all[id].add(op)
		}
	}
	return all
}

// itemsOf returns the items that a range reads, or that a change may affect.
func itemsOf(op *histories.Operation) (items []int64) {
	one, isSingle := op.Input.Int()
	two, _ := op.Input.Ints()
	switch {
	case op.F == Delete && isSingle:
		return []int64{one}
	case op.F == Put && len(two) == 2:
		return two[:1]
	case (op.F == Range || op.F == DeleteRange) && len(two) == 2:
		for item := max(two[0], 0); item < min(two[1], Items); item++ {
			items = append(items, item)
		}
	}
	return items
}

// add takes the changes in the order of their invocations.
func (c *itemChanges) add(op *histories.Operation) {
	if two, _ := op.Input.Ints(); op.F == Put {
		c.puts[two[1]] = op
	} else {
		c.deletes = append(c.deletes, op)
	}
	if op.Type == histories.OK {
		c.last = op
	}
}

// isMissedBy reports whether no change that can have come last explains what a read has returned for the item.
func (c *itemChanges) isMissedBy(read *histories.Operation, item int64) bool {
	if c.last == nil || c.last.Returned > read.Invoked {
		return false
	}
	// A request that was sent several times may have a copy that arrives after the answer.
	mayBeLast := func(op *histories.Operation) bool {
		return op.Type != histories.OK || op.Attempts > 1 || op.Returned > c.last.Invoked
	}
	returned, _ := read.Output.Micros()
	at := slices.IndexFunc(returned, func(m histories.Micro) bool { return m.Key == strconv.FormatInt(item, 10) })
	if at < 0 {
		return !slices.ContainsFunc(c.deletes, mayBeLast)
	}
	// A value without a put is the finding of checkReads.
	value, _ := returned[at].Value.Int()
	return c.puts[value] != nil && !mayBeLast(c.puts[value])
}
