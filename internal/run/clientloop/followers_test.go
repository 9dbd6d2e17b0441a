package clientloop

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

func TestOnlyNodesThatAnswerInTurnContradictAGuess(t *testing.T) {
	errs := map[string]error{"": nil, ">": new(histories.NotLeader), "!": answers.Error{Text: "500"}}
	often := func(reads string) string { return strings.Repeat(reads+" ", 20) }
	stands := Followers{AmbiguousReads: true}
	for name, c := range map[string]struct {
		reads string // nodes, with > if they redirect and ! if they fail
		want  Followers
	}{
		"all serve":                  {often("1 2 3"), Followers{ServeReads: true}},
		"followers redirect":         {often("1 2> 3>"), Followers{}},
		"followers fail":             {often("1 2! 3!"), stands},
		"each serves while it leads": {often("1") + often("2") + often("3"), stands},
		"a deposed leader serves":    {often("1 2 3!"), stands},
		"an election":                {"1 " + often("1> 2> 3>") + "2", stands},
		"each key has its leader":    {often("1 2 3 1 2 3 1>"), Followers{}},
	} {
		guess := Guess{followers: stands}
		for read := range strings.FieldsSeq(c.reads) {
			guess.observeRead([]string{"1", "2", "3"}, read[:1], errs[read[1:]])
		}
		if got := guess.Get(); got != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
