package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const stackModel = `
def init(state):
    state.stack = []
def push(state, op):
    if op.result == "refused":
        require(len(state.stack) == 1, "the stack has room")
    else:
        state.stack.append(op.value["item"])
def pop(state, op):
    require(state.stack and op.answer == state.stack.pop(), "that is not the top")
`

func TestAModelJudgesTheHistoryOfAnotherTool(t *testing.T) {
	dir := t.TempDir()
	save := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return path
	}
	const history = `{:process 0, :type :invoke, :f :push, :value {:item :a}}
{:process 0, :type :%s, :f :push, :value {:item :a}}
{:process 1, :type :invoke, :f :pop}
{:process 1, :type :ok, :f :pop, :value %s}
`
	refused := save("mapping.yaml", `outcomes: {"push type=fail": refused}`)
	for _, c := range []struct {
		outcome, popped, mapping string
		want                     Status
		text                     string
	}{
		{"ok", ":a", "", StatusValid, ""},
		{"info", ":a", "", StatusValid, ""},
		{"ok", ":b", "", StatusInvalid, `pop → "b"`},
		{"fail", ":a", "", StatusInvalid, "that is not the top"},
		{"fail", ":a", refused, StatusInvalid, "the stack has room"},
	} {
		options := FileOptions{Model: save("stack.star", stackModel), Mapping: c.mapping}
		j, _, err := options.Judge(t.Context(), save("history.edn", fmt.Sprintf(history, c.outcome, c.popped)))
		if err != nil || j.Status != c.want || !strings.Contains(j.Headline, c.text) {
			t.Errorf("%+v: %+v, %v", c, j, err)
		}
	}
	timed := FileOptions{Model: save("timed.star", stackModel+"    require(op.ended > 0, 'early')\n")}
	if _, _, err := timed.Judge(t.Context(), filepath.Join(dir, "history.edn")); !strings.Contains(fmt.Sprint(err), "no time") {
		t.Errorf("a model that reads the times of a history without any: %v", err)
	}
}
