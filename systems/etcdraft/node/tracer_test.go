package main

import (
	"slices"
	"testing"
)

func TestAFirstMemberTracesTheConfigurationsThatALaterOneDoes(t *testing.T) {
	first := conf{Voters: []string{"#1", "#2", "#3"}}
	for index, voters := range map[uint64]int{1: 1, 2: 2, 3: 3, 40: 3} {
		if got := first.after(index).Voters; !slices.Equal(got, first.Voters[:voters]) {
			t.Errorf("after entry %d: %q", index, got)
		}
	}
}
