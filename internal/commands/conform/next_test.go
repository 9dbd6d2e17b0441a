package conform

import (
	"testing"

	"github.com/capsize-raft/capsize/internal/systems/command"
)

func TestTheNextStepIsTheMostUsefulKeyThatIsMissing(t *testing.T) {
	file := &command.Spec{}
	file.Client.Changes = map[string]*command.OwnRequest{"add": nil}
	for _, step := range []struct {
		key string
		add func()
	}{
		{"status", func() { file.LeaderLine = "leads" }},
		{"data", func() { file.Data = "data" }},
		{"model", func() { file.Model = new(command.ModelFile) }},
		{"members", func() { file.Members = new(command.Members) }},
		{"transfer", func() { file.Transfer = new(command.MemberCall) }},
	} {
		if f, _ := nextStep(file); f.Guarantee != step.key {
			t.Errorf("got %q, want %s", f.Seen, step.key)
		}
		step.add()
	}
	if f, exists := nextStep(file); exists {
		t.Errorf("a complete file gets %q", f.Seen)
	}
}
