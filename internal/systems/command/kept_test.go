package command

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/secrets"
)

func TestANodeGetsOnlyTheLatestSecretsOfItsOwnRun(t *testing.T) {
	defer secrets.BeginRun()()
	own := &System{spec: loaded(t, smallest), kept: newKeptStore()}
	other := &System{spec: own.spec, kept: newKeptStore()}
	var tokens []string
	for _, letter := range []string{"a", "b", "c"} {
		tokens = append(tokens, strings.Repeat(letter, maxSentSecretBytes/2))
		if err := own.kept.hide(tokens[len(tokens)-1]); err != nil {
			t.Fatal(err)
		}
	}
	if sent := own.Process(pair{}, "n1").Secrets; !slices.Equal(sent, []string{tokens[2], tokens[1]}) {
		t.Errorf("the node gets %d secrets, want the last two", len(sent))
	}
	if sent := other.Process(pair{}, "n1").Secrets; len(sent) > 0 {
		t.Errorf("the node of another run gets %d secrets", len(sent))
	}
}
