package results

import (
	"strings"
	"testing"
)

func TestASearchCountsElectionsOnlyIfItCanSeeThem(t *testing.T) {
	if got := (Coverage{Elections: 3}).events(); !strings.HasPrefix(got, "observed 3 elections, ") {
		t.Errorf("with elections: %s", got)
	}
	if got := (Coverage{}).events(); strings.Contains(got, "election") || !strings.Contains(got, "has named a leader") {
		t.Errorf("without elections: %s", got)
	}
}
