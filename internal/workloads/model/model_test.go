package model

import (
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

func compile(t testing.TB, text string) *Model {
	t.Helper()
	m, err := Compile(declared.Source{File: "m.star", Text: text})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func example(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/examples/application/" + name + ".star")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// historyOf returns the history of lines such as `3 ack {"message":1} -> ok true`, each of which begins with its time
// in seconds. The argument is the value or the args, and a result of ? is unknown. "3 fault clock" injects a fault.
func historyOf(t testing.TB, lines ...string) (events []histories.Event) {
	t.Helper()
	add := func(e histories.Event) {
		e.Index = len(events)
		events = append(events, e)
	}
	for process, line := range lines {
		asked, answered, _ := strings.Cut(line, " -> ")
		words := append(strings.Fields(asked), "")
		at, err := time.ParseDuration(words[0] + "s")
		if err != nil {
			t.Fatal(err)
		}
		if words[1] == "fault" {
			fault := &histories.Fault{Name: words[2], Phase: histories.TookEffect, ID: process + 1}
			add(histories.Event{Process: histories.Nemesis, Type: histories.Info, F: words[2], Time: at, Fault: fault})
			continue
		}
		request := histories.Exchange{Request: words[1]}
		if argument := jsontext.Value(words[2]); argument.Kind() == jsontext.KindBeginObject {
			request.Args = argument
		} else if words[2] != "" {
			request.Value = argument
		}
		e := histories.Event{Process: process, F: declared.Change, Key: "m1", Value: request.AsValue(), Time: at}
		if words[1] == "read" || words[1] == "total" {
			e.F = declared.Read
		}
		add(e)
		e.Time += time.Millisecond
		e.Type = histories.Info
		if result, answer, _ := strings.Cut(answered, " "); result != "?" {
			e.Type = histories.OK
			e.Value = histories.Exchange{Result: cmp.Or(result, "ok"), Answer: asJSON([]byte(answer))}.AsValue()
		}
		add(e)
	}
	return events
}

func check(t testing.TB, text string, lines ...string) checkers.Result {
	t.Helper()
	return Checker{Model: compile(t, text)}.Check(t.Context(), &checkers.Run{History: historyOf(t, lines...)})
}

func got(value int) string { return fmt.Sprintf(` -> ok {"result":%d}`, value) }

func TestTheExamplesAcceptWhatTheyPromiseAndRefuseTheRest(t *testing.T) {
	const add1 = ` add {"session":7,"sequence":1}`
	for _, c := range []struct {
		model string
		// refusal is empty if the history is valid.
		refusal string
		lines   []string
	}{
		{"queue", "", []string{"0 enqueue 7", "1 dequeue" + got(7), "4 dequeue" + got(7)}},
		{"queue", "still be hidden", []string{"0 enqueue 7", "1 dequeue" + got(7), "2 dequeue" + got(7)}},
		{"queue", "", []string{"0 enqueue 7", "1 dequeue" + got(7), `1.5 nack {"message":7} -> ?`, "2 dequeue" + got(7)}},
		{"queue", "acknowledged", []string{"0 enqueue 7", `1 ack {"message":7}`, "4 dequeue" + got(7)}},
		{"queue", "", []string{"0 enqueue 7", `1 ack {"message":7} -> ?`, "4 dequeue" + got(7), "9 dequeue -> refused"}},
		{"queue", "", []string{"0 enqueue 7", `1 ack {"message":7} -> refused`, "4 dequeue" + got(7)}},
		{"queue", "7 should be visible", []string{"0 enqueue 7", "1 dequeue -> not-found"}},
		{"queue", "", []string{"0 enqueue 7", "1 enqueue 8", "2 dequeue -> ?", "3 dequeue" + got(7), "4 dequeue -> refused"}},
		{"queue", "should be visible", []string{"0 enqueue 7", "1 enqueue 8", "2 dequeue -> ?", "4 dequeue -> refused"}},
		{"lease", "", []string{"0 acquire" + got(1), "1 acquire -> refused", "3 acquire" + got(2)}},
		{"lease", "has not ended", []string{"0 acquire" + got(1), "1 acquire" + got(2)}},
		{"lease", "", []string{"0 acquire" + got(1), "0.5 fault clock", "1 acquire" + got(2)}},
		{"lease", "has not ended", []string{"0 acquire" + got(1), "0.5 fault pause", "1 acquire" + got(2)}},
		{"lease", "not greater", []string{"0 acquire" + got(2), "0.5 fault clock", "1 acquire" + got(2)}},
		{"lease", "", []string{"0 acquire -> ?", "1 acquire -> refused", "5 acquire" + got(9)}},
		{"lease", "nobody holds", []string{"0 acquire" + got(1), "3 acquire -> refused"}},
		{"sessions", "", []string{"0 login 7", "1" + add1 + " -> ?", "2" + add1 + got(1), "3 total" + got(1)}},
		{"sessions", "the total is", []string{"0 login 7", "1" + add1 + " -> ?", "2" + add1 + got(2)}},
		{"sessions", "closed", []string{"0 login 7", `1 logout {"session":7}`, "2" + add1 + got(1)}},
	} {
		r := check(t, example(t, c.model), c.lines...)
		want := checkers.Invalid
		if c.refusal == "" {
			want = checkers.Valid
		}
		if r.Verdict != want || !strings.Contains(r.Summary, cmp.Or(c.refusal, "Porcupine confirmed 1 of 1 key")) {
			t.Errorf("%s %q: %s: %s; want %s with %q", c.model, c.lines, r.Verdict, r.Summary, want, c.refusal)
		}
	}
}

func TestAViolationHasItsFewOperationsWithTheStateAndTheReason(t *testing.T) {
	var lines []string
	for i := range 40 {
		lines = append(lines, fmt.Sprint(i, " enqueue ", 100+i))
		if i%8 != 0 {
			lines = append(lines, fmt.Sprint(i, ".1 dequeue", got(100+i)), fmt.Sprintf(`%d.2 ack {"message":%d}`, i, 100+i))
		}
	}
	r := check(t, example(t, "queue"), append(lines, "50 dequeue"+got(113))...)
	v := checkers.Find[*checkers.LinearizabilityEvidence](r).Violations[0]
	var core []string
	for _, op := range v.Core {
		core = append(core, exchangeOf(&op).Request)
	}
	if want := []string{"enqueue", "dequeue", "ack", "dequeue"}; !slices.Equal(core, want) {
		t.Errorf("the core has %q, want %q", core, want)
	}
	for _, want := range []string{"was acknowledged, or never sent (m.star:15)", "{messages = {100: (0, 0), 108:"} {
		if !strings.Contains(v.Explanation, want) {
			t.Errorf("%q lacks %q", v.Explanation, want)
		}
	}
	if !strings.HasPrefix(v.Verified, "Porcupine confirms") {
		t.Errorf("the core is not confirmed: %s", v.Verified)
	}
}

func TestOnlyAViolationBeforeAllFaultsIsAMismatch(t *testing.T) {
	for _, c := range []struct {
		lines      []string
		isMismatch bool
	}{
		{[]string{"1 dequeue" + got(7), "2 fault kill"}, true},
		{[]string{"0 fault kill", "1 dequeue" + got(7)}, false},
	} {
		r := check(t, example(t, "queue"), c.lines...)
		if r.Verdict != checkers.Invalid || strings.Contains(r.Mistake, `dequeue → {"result":7}`) != c.isMismatch {
			t.Errorf("%q: %s with the mistake %q", c.lines, r.Verdict, r.Mistake)
		}
	}
}

// withWrite returns a model whose function write begins in line 6.
func withWrite(body ...string) string {
	return "def init(state):\n  state.x = []\ndef read(state, op):\n  require(op.answer == state.x, 'wrong')\n" +
		"def write(state, op):\n  " + strings.Join(body, "\n  ") + "\n"
}

func TestAWrongModelIsUnknownAndNamesItsLine(t *testing.T) {
	const stopped = "m.star:7: the model was stopped"
	for want, bodies := range map[string][][]string{
		"m.star:6: key \"id\" not in dict":                  {{"state.x = op.args['id']"}},
		"m.star:6: init has given the state no field y":     {{"state.y = 1"}},
		"m.star:5: write returns a value":                   {{"return False"}},
		"m.star:5: the state exceeds":                       {{"state.x.append(state.x)"}, {"state.x = [1] * 40000"}},
		"m.star:6: want a condition and a reason":           {{"require(True)"}},
		"m.star:5: an operation has more than 10000 possib": {{"for i in range(20):", "  choose([1, 2])"}},
		stopped: {
			{"x = 1", "while True: len([])"}, {"x = [1]", "while True: x += x"}, {"x = [1]", "while True: x.extend(x)"},
			{"x = 'a'", "while True: x = x + x"}, {"x = 3", "while True: x *= x"}, {"x = [0]", "x *= 1000000000"},
			{"x = 1", "x = list(range(1000000000))"}, {"x = 'aa'", "while True: x = x.replace('a', x)"},
		},
	} {
		for _, body := range bodies {
			r := check(t, withWrite(body...), "0 write 1")
			if r.Verdict != checkers.Unknown || !strings.Contains(r.Mistake, want) {
				t.Errorf("%q: %s: %s; want unknown with %q", body, r.Verdict, r.Summary, want)
			}
		}
	}
	if r := check(t, withWrite("pass"), "0 erase"); !strings.Contains(r.Mistake, `add "def erase(state, op)"`) {
		t.Errorf("a request without a function: %s", r.Summary)
	}
}

func TestAModelThatCannotWorkIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"def init(state):\n  pass\n":                  "never calls require",
		"def f(state, op):\n  require(True, '')\n":    "lacks the function init",
		"load('other.star', 'x')\n" + withWrite("x"):  "m.star:1:6: a model cannot load",
		withWrite("open('/etc/passwd')"):              "m.star:6:3: undefined: open",
		withWrite("if x"):                             "m.star:7:1: got newline",
		withWrite("pass") + "while True: len([])\n":   "m.star:7: the model was stopped",
		withWrite("pass") + "final = 'read'\n":        "want a list of names",
		withWrite("pass") + "def next_request(): 1\n": `m.star:7: want "def next_request(earlier)"`,
	} {
		if _, err := Compile(declared.Source{File: "m.star", Text: text}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: the error is %v, want %q", text, err, want)
		}
	}
}

// In each of these forms, an unknown write may have removed one of two elements, but not both.
func TestAnUnknownAnswerMayBeWhateverTheModelAllows(t *testing.T) {
	for _, body := range [][]string{
		{"require(op.answer in state.x, '')", "state.x.remove(op.answer)"},
		{"m = int(op.answer['a'].get('b'))", "require(not m not in state.x, 'no %d' % m)", "state.x.remove(m)"},
		{"state.x = [e for e in state.x if e != op.answer]"},
		{"at = {e: i for i, e in enumerate(state.x)}.get(op.answer)", "if at != None: state.x.pop(at)"},
		{"state.x.pop(0 if op.answer > 5 else 1)"},
		{"state.x.pop(0 if op.answer['first'] else 1)"},
		{"if not op.known: state.x.pop(choose([0, 1]))"},
	} {
		text := strings.Replace(withWrite(body...), "[]", "[1, 2]", 1)
		for answer, want := range map[string]checkers.Verdict{
			"[1,2]": checkers.Valid, "[1]": checkers.Valid, "[2]": checkers.Valid, "[]": checkers.Invalid,
		} {
			if r := check(t, text, "0 write -> ?", "1 read -> ok "+answer); r.Verdict != want {
				t.Errorf("%q, then %s: %s, want %s: %s", body, answer, r.Verdict, want, r.Summary)
			}
		}
	}
}

func TestAnUnknownAnswerThatTheModelCannotFollowLeavesAViolationUndecided(t *testing.T) {
	text := withWrite("for element in op.answer: state.x.append(element)")
	for _, c := range []struct {
		want  checkers.Verdict
		lines []string
	}{
		{checkers.Unknown, []string{"0 write -> ?", "1 read -> ok [5]"}},
		{checkers.Valid, []string{"0 write -> ?", "1 read -> ok []"}},
		{checkers.Invalid, []string{"0 write -> ok [4]", "1 read -> ok [5]", "2 write -> ?"}},
	} {
		r := check(t, text, c.lines...)
		if r.Verdict != c.want || c.want == checkers.Unknown && !strings.Contains(r.Summary, "m.star:6") {
			t.Errorf("%q: %s, want %s: %s", c.lines, r.Verdict, c.want, r.Summary)
		}
	}
}

func TestEachChoiceOfAModelIsFollowed(t *testing.T) {
	text := withWrite("state.x.insert(choose(range(len(state.x) + 1)), op.value)")
	for answer, want := range map[string]checkers.Verdict{"[2,3,1]": checkers.Valid, "[2,3]": checkers.Invalid} {
		if r := check(t, text, "0 write 1", "1 write 2", "2 write 3", "3 read -> ok "+answer); r.Verdict != want {
			t.Errorf("%s: %s, want %s: %s", answer, r.Verdict, want, r.Summary)
		}
	}
}

func TestAStateKeepsEveryKindOfValue(t *testing.T) {
	const value = `[None, True, False, -1, 1 << 80, 1.5, "é", b"b", (1,), {"b": 1, "a": [2]}, set([1, 2])]`
	text := strings.Replace(withWrite("require(repr(state.x) == repr("+value+"), str(state.x))"), "[]", value, 1)
	if r := check(t, text, "0 write", "1 write"); r.Verdict != checkers.Valid {
		t.Error(r.Summary)
	}
}

func FuzzCompile(f *testing.F) {
	f.Add(example(f, "queue"), `{"result":7}`)
	f.Add(withWrite("state.x += [op.answer] * 2"), "text")
	f.Fuzz(func(t *testing.T, text, answer string) {
		if m, err := Compile(declared.Source{File: "m.star", Text: text}); err == nil {
			history := historyOf(t, "0 write 1 -> ?", "1 write 2 -> ok "+answer, "2 read -> ok "+answer)
			if r := (Checker{Model: m}).Check(t.Context(), &checkers.Run{History: history}); r.Defect != "" {
				t.Error(r.Defect)
			}
		}
	})
}
