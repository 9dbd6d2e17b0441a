package command

import (
	"context"
	"errors"
	"testing"

	"github.com/capsize-raft/capsize/histories"
)

func TestTheRulesOfACommandMatchItsOutput(t *testing.T) {
	spec := loaded(t, smallest+`
form:
- command: [./ctl, join]
  answers:
  - {match: already, means: ok}
  - {match: refused, means: fail}
`)
	for _, c := range []struct {
		output string
		fails  bool
		want   histories.Type
	}{
		{"joined", false, histories.OK}, {"already a member", true, histories.OK},
		{"refused", false, histories.Fail}, {"timeout", true, histories.Info},
	} {
		s := &System{spec: spec}
		s.useCommands(func(context.Context, string, []string) (string, error) {
			if c.fails {
				return "", errors.New("exit status 1: " + c.output)
			}
			return c.output, nil
		})
		_, err := s.call(t.Context(), pair{}, &spec.Form[0].call.Call, invocation{node: "n1"})
		if got := histories.Outcome(err); got != c.want {
			t.Errorf("%s: %v (%v), want %v", c.output, got, err, c.want)
		}
	}
}
