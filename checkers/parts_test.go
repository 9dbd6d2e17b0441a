package checkers

import (
	"testing"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

func TestEachInvariantHasATitleAndAPlaceToLookAt(t *testing.T) {
	for _, i := range invariants.All() {
		if part := partsByInvariant[i]; part.title == "" || part.lookAt == "" {
			t.Errorf("%s has %+v", i, part)
		}
	}
}
