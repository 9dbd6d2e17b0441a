package lists

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestFilterKeepsTheOrderAndLeavesItsArgument(t *testing.T) {
	even := func(n int) bool { return n%2 == 0 }
	list := []int{4, 1, 2}
	if got := Filter(list, even); !slices.Equal(got, []int{4, 2}) || !slices.Equal(list, []int{4, 1, 2}) {
		t.Errorf("got %v, and the argument is %v", got, list)
	}
	if got := Filter([]int{1}, even); got != nil {
		t.Errorf("got %#v, want nil", got)
	}
}

func TestJoinFormatsEachElement(t *testing.T) {
	for want, list := range map[string][]int{"": nil, "1": {1}, "1; 2; 3": {1, 2, 3}} {
		if got := Join(list, "; ", strconv.Itoa); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAndEnumeratesNames(t *testing.T) {
	for names, want := range map[string]string{"": "", "a": "a", "a b": "a and b", "a b c": "a, b and c"} {
		if got := And(strings.Fields(names)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTrueFirstSortsTrueBeforeFalse(t *testing.T) {
	got := slices.SortedFunc(slices.Values([]bool{false, true, false, true}), TrueFirst)
	if !slices.Equal(got, []bool{true, true, false, false}) || TrueFirst(true, true) != 0 {
		t.Errorf("got %v", got)
	}
}

func TestMapConvertsEachElement(t *testing.T) {
	if got := Map([]int{2, 1}, strconv.Itoa); !slices.Equal(got, []string{"2", "1"}) {
		t.Errorf("got %q", got)
	}
	if got := Map([]int{}, strconv.Itoa); got != nil {
		t.Errorf("got %#v, want nil", got)
	}
}

func TestSetHasEachElementOnce(t *testing.T) {
	if got := Set([]int{2, 1, 2}); len(got) != 2 || !got[1] || !got[2] {
		t.Errorf("got %v", got)
	}
}

func TestSlicesShareNoElements(t *testing.T) {
	var memory Chunks[int]
	var all [][]int
	for n := range 700 {
		list := memory.Make(n)
		if list == nil || !slices.Equal(list, make([]int, n)) {
			t.Fatalf("a new slice of %d elements is %#v", n, list)
		}
		all = append(all, memory.Clone(slices.Repeat([]int{n}, n)))
		_ = append(list, -1)
	}
	for n, list := range all {
		if !slices.Equal(list, slices.Repeat([]int{n}, n)) {
			t.Fatalf("the slice of %d elements has become %v", n, list)
		}
	}
}
