package histories

import (
	"reflect"
	"testing"

	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

func TestAHistoryFileKeepsEachAttempt(t *testing.T) {
	done := Completion(Event{F: "read", Node: "n4"}, Reply{}, answers.Error{Text: "404", Unmatched: 404})
	done.SetEarlier([]Attempt{
		AttemptOf("n1", &NotLeader{Answer: `"307"`}), AttemptOf("n2", ErrNotSent),
		AttemptOf("n3", answers.Error{Text: "sealed", Unmatched: 503}),
	})
	want := []Attempt{
		{"n1", AttemptNotLeader, `not the leader: "307"`, 0}, {"n2", AttemptNotSent, "not sent", 0},
		{"n3", AttemptError, "sealed", 503},
	}
	var read Event
	err := newDecoder().event(done.AppendJSON(nil), &read)
	if err != nil || read.Unmatched != 404 || !reflect.DeepEqual(read.EarlierAttempts(), want) {
		t.Errorf("%s: %v", read.AppendJSON(nil), err)
	}
}
