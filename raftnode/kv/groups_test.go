package kv

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

// Data directories depend on these values.
func TestTheGroupOfAKeyNeverChanges(t *testing.T) {
	var got []int
	for _, key := range []string{"", "x", "k1", "k2", "user8", "user8/name"} {
		got = append(got, GroupOf(key, 1000))
	}
	if want := []int{0, 740, 953, 25, 841, 841}; !slices.Equal(got, want) {
		t.Errorf("groups %v, want %v", got, want)
	}
}

func TestSimilarKeysReachAllGroups(t *testing.T) {
	for _, groups := range []int{2, 3, 16, 64} {
		counts := make([]int, groups)
		for i := range 200 * groups {
			counts[GroupOf(fmt.Sprint("k", i), groups)]++
		}
		if slices.Min(counts) < 140 || slices.Max(counts) > 260 {
			t.Errorf("keys of each group: %v, want about 200", counts)
		}
	}
}

func TestACommandMustStayInOneGroup(t *testing.T) {
	const groups = 1000
	put := func(key string) []Action { return []Action{{Op: Put, Key: key}} }
	for i, c := range []struct {
		command Command
		spans   bool
	}{
		{Command{Op: Put, Key: "a"}, false},
		{Command{Op: Put, Key: "a/1", Fence: Fence{Lock: "a/lock"}}, false},
		{Command{Op: Put, Key: "a/1", Fence: Fence{Lock: "b"}}, true},
		{Command{Op: Range, Key: "a/", End: "a0"}, false},
		{Command{Op: Range, Key: "a/1", End: "a/5"}, false},
		{Command{Op: Range, Key: "a/", End: "a00"}, true},
		{Command{Op: Range, Key: "a", End: "a0"}, true}, // it has "a!"
		{Command{Op: DeleteRange, Key: "a/"}, true},
		{Command{Op: Txn, Compares: []Compare{{Key: "a"}}, Then: put("a/1"), Else: put("a/2")}, false},
		{Command{Op: Txn, Compares: []Compare{{Key: "b"}}, Then: put("a/1")}, true},
		{Command{Op: Txn, Then: put("a/1"), Else: put("b/1")}, true},
		{Command{Op: Txn, Then: append([]Action{{Op: Range, Key: "a/"}}, put("a/1")...)}, true},
	} {
		group, err := c.command.Group(groups)
		if errors.Is(err, ErrSpansGroups) != c.spans || !c.spans && group != GroupOf("a", groups) {
			t.Errorf("command %d: group %d, %v", i, group, err)
		}
		if group, err := c.command.Group(1); group != 0 || err != nil {
			t.Errorf("command %d with a single group: group %d, %v", i, group, err)
		}
	}
}
