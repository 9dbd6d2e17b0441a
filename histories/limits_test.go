package histories

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

func TestACompletionIsSmallWhateverAClientReturns(t *testing.T) {
	invoke := Event{Type: Invoke, F: "read", Node: "n1"}
	longest := make([]int64, answers.MaxElements)
	for name, c := range map[string]struct {
		reply Reply
		err   error
		want  Type
		cut   bool
		says  string
	}{
		"a long error":       {err: Definite(errors.New(strings.Repeat("9", 1<<20))), want: Fail, says: "bytes cut"},
		"a cut answer":       {err: fmt.Errorf("read: %w", answers.ErrTooLong), want: Info, cut: true, says: "was cut off"},
		"the longest list":   {reply: Reply{Value: Ints(longest...)}, want: OK},
		"a longer list":      {reply: Reply{Value: Ints(append(longest, 1)...)}, want: Info, cut: true, says: "was cut off"},
		"a long transaction": {reply: Reply{Value: Micros(Micro{F: "r", Value: Ints(longest...)})}, want: Info, cut: true},
	} {
		done := Completion(invoke, c.reply, c.err)
		var read Event
		if err := read.UnmarshalJSON(done.AppendJSON(nil)); err != nil {
			t.Fatal(err)
		}
		if read.Type != c.want || read.Cut != c.cut || !strings.Contains(read.Error, c.says) ||
			len(read.Error) > answers.MaxErrorBytes || read.Value.IsNil() == (c.want == OK) {
			t.Errorf("%s: %s, cut: %v, %.2000s", name, read.Type, read.Cut, read.Error)
		}
	}
}
