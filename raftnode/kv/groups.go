package kv

import (
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
)

// MaxGroups limits the number of Raft groups on a node.
const MaxGroups = 10_000

// ErrSpansGroups is the reason for which a command is refused that no single Raft group can apply.
var ErrSpansGroups = errors.New("the keys are not in one group")

// GroupOf returns which of that number of Raft groups holds a key or a lock. Only the part before the first slash
// counts, so "user7/name" and "user7/mail" can be used together. Stored data depends on this function.
func GroupOf(key string, groups int) int {
	if groups <= 1 {
		return 0
	}
	prefix, _, _ := strings.Cut(key, "/")
	// A CRC alone is linear: keys that differ in one digit would reach only some groups.
	return int(mix(0, uint64(crc32.ChecksumIEEE([]byte(prefix)))) >> 32 % uint64(groups))
}

// GroupOfRange returns the group that holds all keys from from up to, not including, to.
func GroupOfRange(from, to string, groups int) (int, error) {
	prefix, _, found := strings.Cut(from, "/")
	if groups > 1 && (!found || to == "" || to > prefix+"0") { // 0 sorts after /
		return 0, fmt.Errorf("%w: the range from %q to %q: want one within a prefix, such as from a/ to a0",
			ErrSpansGroups, from, to)
	}
	return GroupOf(from, groups), nil
}

// Group returns which of that number of groups holds all keys and locks of the command.
func (c *Command) Group(groups int) (group int, err error) {
	if groups <= 1 {
		return 0, nil
	}
	first, seen := "", false
	add := func(a Action) {
		its := GroupOf(a.Key, groups)
		if err == nil && (a.Op == Range || a.Op == DeleteRange) {
			its, err = GroupOfRange(a.Key, a.End, groups)
		}
		if !seen {
			first = a.Key
			group = its
			seen = true
		} else if err == nil && its != group {
			err = fmt.Errorf("%w: %q is in group %d, and %q in group %d: give them the same prefix before a slash",
				ErrSpansGroups, first, group, a.Key, its)
		}
	}
	if c.Op != Txn {
		add(c.action())
	}
	if c.Fence.Lock != "" {
		add(Action{Key: c.Fence.Lock})
	}
	for _, compare := range c.Compares {
		add(Action{Key: compare.Key})
	}
	for _, branch := range [...][]Action{c.Then, c.Else} {
		for _, a := range branch {
			add(a)
		}
	}
	return group, err
}
