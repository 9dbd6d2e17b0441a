package cli

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/script/rules"
)

func TestTheListOfRulesDescribesOnlyThoseThatAreNamed(t *testing.T) {
	for _, rule := range rules.All {
		text := describeRule(rule)
		descriptions := []string{rule.Statement, rule.Situation, rule.Outline}
		for _, sequel := range rule.Sequels {
			descriptions = append(descriptions, sequel.Outline)
		}
		for _, want := range descriptions {
			if want == "" || !strings.Contains(text, want) {
				t.Errorf("a statement, a situation or an outline is missing:\n%s", text)
			}
		}
	}
	text := printed(t, "rules --list late-vote transfers")
	for name, want := range map[string]bool{"late-vote": true, "failed-transfer-ends": true, "late-append": false} {
		if strings.Contains(text, name+"  (topic ") != want {
			t.Errorf("want %s described: %t, in\n%s", name, want, text)
		}
	}
	if err := listRules(io.Discard, []string{"late-voet"}); !errors.As(err, new(*harness.UsageError)) {
		t.Errorf("an unknown name gives %v", err)
	}
}
