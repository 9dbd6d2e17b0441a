package invariants

import (
	"fmt"
	"strings"
	"testing"
)

func TestManyOpenReadsDoNotHideAStaleOne(t *testing.T) {
	const start = "n2 readStart id=7\n"
	stale := mutate(t, readStory, "n2 readServe id=7 applied=2", "n2 readServe id=7 applied=1")
	for others, isJudged := range map[int]bool{maxReads + 1: true, 2*maxReads + 1: false} {
		var abandoned strings.Builder
		for id := range others {
			fmt.Fprintf(&abandoned, "n2 readStart id=%d\n", 100+id)
		}
		r := check(parse(t, mutate(t, stale, start, start+abandoned.String())), Options{})
		if (len(r.Violations) > 0) != isJudged || (len(r.Incomplete) > 0) == isJudged {
			t.Errorf("with %d other reads: %d violations, and incomplete traces %v", others, len(r.Violations), r.Incomplete)
		}
	}
}
