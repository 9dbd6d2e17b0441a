package harness

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestAHistoryWithoutItsBeginningHasAnUnknownState(t *testing.T) {
	const orphan = "1\t:ok\t:read\tnil\n"
	for _, c := range []struct {
		text string
		all  statuses
	}{
		{logOf("0 read nil => 3", "0 write 4", "0 write 5", "0 read nil => %"), statuses{"5": StatusValid, "4": StatusInvalid, "3": StatusInvalid, "9": StatusUnknown}},
		{logOf("0 read nil => 30", "0 add 4", "0 read nil => %"), statuses{"34": StatusValid, "30": StatusInvalid}},
		{logOf("0 read nil => #{1 2}", "0 add 4", "0 read nil => %"), statuses{"#{1 2 4}": StatusValid, "#{1 4}": StatusInvalid}},
		{logOf("0 enqueue 4", "0 enqueue 5", "0 dequeue nil => 1", "0 dequeue nil => %"), statuses{"4": StatusValid, "5": StatusInvalid}},
		{logOf("0 release nil", "0 acquire nil", "1 % nil"), statuses{"release": StatusValid, "acquire": StatusInvalid}},
		{logOf("0 txn [[:append 1 4]]", "0 txn [[:r 1 nil]] => [[:r 1 %]]"), statuses{"[2 3 4]": StatusValid, "[2 3]": StatusInvalid}},
		{logOf(`0 append "c"`, "0 read nil => %"), statuses{`"c"`: StatusValid, `"abc"`: StatusUnknown}},
		// Process 2 is missing, so it may have left a write of 4 behind.
		{logOf("0 write 4", "3 write 4", "0 write 5", "0 read nil => %"), statuses{"5": StatusValid, "4": StatusUnknown}},
	} {
		checkStatuses(t, FileOptions{}, orphan+c.text, c.all)
	}
	if _, said := judgedText(t, orphan+logOf("0 read nil => 3"), FileOptions{}); !strings.Contains(said, "beginning of the history is missing") {
		t.Error(said)
	}
	unwritten := logOf("0 read nil => 3", "0 write 4", "0 read nil => 4")
	checkStatuses(t, FileOptions{}, "INFO %\n"+unwritten+"Run complete, writing\n", statuses{"Running test:": StatusInvalid, "": StatusUnknown})
	checkStatuses(t, FileOptions{}, unwritten+strings.Repeat(logOf("0 read nil => %"), 60), statuses{"4": StatusInvalid, "3": StatusInvalid})
	checkStatuses(t, FileOptions{}, ednOf("read nil => 3", "write 4")+"%", statuses{"": StatusInvalid, "]": StatusValid})
}

func TestAssumedChangesAreNotCountedAndTheirProcessesAreNamedOnlyWithAFinding(t *testing.T) {
	const assumedProcess = "805306368"
	tail := "1\t:ok\t:write\t7\n" + logOf("0 read nil => 3", "0 write 4")
	_, said := judgedText(t, tail+logOf("0 read nil => 4"), FileOptions{})
	if !strings.Contains(said, "3 operations on 1 key are") || strings.Contains(said, assumedProcess) {
		t.Error(said)
	}
	_, said = judgedText(t, tail+logOf("0 read nil => 3"), FileOptions{})
	if !strings.Contains(said, assumedProcess+" is not in the file") {
		t.Error(said)
	}
}

func TestTheTitleSaysWhatAnUndecidedHistoryLacks(t *testing.T) {
	for text, want := range map[string]string{
		ednOf("write 1", "write 2 => {:throttled true}", "read nil => 1"):                 "The meaning of a result is not known",
		"1\t:ok\t:read\tnil\n" + logOf("0 read nil => 3", "0 write 4", "0 read nil => 9"): "The beginning of the history is missing",
	} {
		path := filepath.Join(t.TempDir(), "history")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if j, _, err := (FileOptions{}).Judge(t.Context(), path); err != nil || j.Title != want {
			t.Errorf("%+v, %v, want %q", j, err, want)
		}
	}
}

func TestAMappingIsNotBlamedForAnEmptyHistory(t *testing.T) {
	options := FileOptions{Mapping: filepath.Join(t.TempDir(), "mapping.yaml")}
	if err := os.WriteFile(options.Mapping, []byte("operations: {store: write}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{"": "has no events", ednOf("write 1"): "nothing in the history matches"} {
		if status, said := judgedText(t, text, options); status != StatusUsage || !strings.Contains(said, want) {
			t.Errorf("%s: %s, want %q", status, said, want)
		}
	}
}

// testEvent is an event of a simulated test.
type testEvent struct {
	process int
	kind, f string
	value   any
}

// correctStore returns a new operation, and the function that applies it and returns its completion.
type correctStore func(random *rand.Rand, thread, unique int) (f string, argument any, apply func() (kind string, result any))

func correctObjects() map[string]correctStore {
	var register any
	elements, lists, sum, holder, token := []int{}, map[int][]int{0: {}, 1: {}}, 0, -1, 0
	type effect = func() (string, any)
	reading := func(change correctStore, state func() any) correctStore {
		return func(random *rand.Rand, thread, unique int) (string, any, effect) {
			if random.IntN(2) == 0 {
				return change(random, thread, unique)
			}
			return "read", nil, func() (string, any) { return "ok", state() }
		}
	}
	growing := func(f string) correctStore {
		return func(_ *rand.Rand, _, unique int) (string, any, effect) {
			return f, unique, func() (string, any) { elements = append(elements, unique); return "ok", unique }
		}
	}
	all := func() any { return slices.Clone(elements) }
	return map[string]correctStore{
		"register": reading(func(random *rand.Rand, _, _ int) (string, any, effect) {
			value := 1 + random.IntN(4)
			return "write", value, func() (string, any) { register = value; return "ok", value }
		}, func() any { return register }),
		"counter": reading(func(random *rand.Rand, _, _ int) (string, any, effect) {
			delta := 1 + random.IntN(3)
			return "add", delta, func() (string, any) { sum += delta; return "ok", delta }
		}, func() any { return sum }),
		"set": reading(growing("add"), all), "list": reading(growing("append"), all),
		"queue": func(random *rand.Rand, thread, unique int) (string, any, effect) {
			if random.IntN(2) == 0 {
				return growing("enqueue")(random, thread, unique)
			}
			return "dequeue", nil, func() (_ string, first any) {
				if len(elements) > 0 {
					first, elements = elements[0], elements[1:]
				}
				return "ok", first
			}
		},
		"lock": func(_ *rand.Rand, thread, _ int) (string, any, effect) {
			f, expected, next := "acquire", -1, thread
			if holder == thread {
				f, expected, next = "release", thread, -1
			}
			return f, nil, func() (string, any) {
				if holder != expected {
					return "fail", nil
				}
				holder = next
				token++
				return "ok", map[string]int{"token": token}
			}
		},
		"transactions": func(random *rand.Rand, _, unique int) (string, any, effect) {
			key := random.IntN(2)
			steps := func(read any) any { return [][]any{{"append", key, unique}, {"r", 1 - key, read}} }
			return "txn", steps(nil), func() (string, any) {
				lists[key] = append(lists[key], unique)
				return "ok", steps(slices.Clone(lists[1-key]))
			}
		},
	}
}

// simulateTest runs three threads. An operation may time out, and take effect much later.
func simulateTest(random *rand.Rand, next correctStore) (events []testEvent) {
	const threads = 3
	var open [threads]*testEvent
	var effects [threads]func() (string, any)
	var late []func() (string, any)
	processes := [threads]int{0, 1, 2}
	for unique := 1; len(events) < 120; unique++ {
		thread := random.IntN(threads)
		switch e := open[thread]; {
		case len(late) > 0 && random.IntN(30) == 0:
			late[0]()
			late = late[1:]
		case e == nil:
			f, argument, apply := next(random, thread, unique)
			open[thread], effects[thread] = &testEvent{processes[thread], "invoke", f, argument}, apply
			events = append(events, *open[thread])
		case e.kind == "invoke" && random.IntN(25) == 0:
			e.kind, late = "info", append(late, effects[thread])
			processes[thread] += threads
		case e.kind == "invoke":
			e.kind, e.value = effects[thread]()
		default:
			events, open[thread] = append(events, *e), nil
		}
	}
	return events
}

func jsonOf(v any) string {
	text, _ := json.Marshal(v) // lists, maps and numbers
	return string(text)
}

var jsonToEDN = strings.NewReplacer("null", "nil", `"token":`, ":token ", `"append"`, ":append", `"r"`, ":r")

// historyFormat writes a history with a line for each event.
type historyFormat struct {
	name, head, foot string
	line             func(index int, e testEvent, field string) string // field is empty, or the name of a further one
	marksBeginning   bool
}

func optional(format, field string) string {
	if field == "" {
		return ""
	}
	return fmt.Sprintf(format, field)
}

func logLine(_ int, e testEvent, field string) string {
	value := jsonToEDN.Replace(jsonOf(e.value))
	if field != "" {
		value = optional("{:%s 77}", field)
	}
	return fmt.Sprintf("%d\t:%s\t:%s\t%s", e.process, e.kind, e.f, value)
}

var historyFormats = []historyFormat{
	{"EDN", "", "", func(i int, e testEvent, field string) string {
		return fmt.Sprintf("{:index %d, :process %d, :type :%s, :f :%s, :value %s%s}", i, e.process, e.kind, e.f,
			jsonToEDN.Replace(jsonOf(e.value)), optional(", :%s 77", field))
	}, false},
	{"JSON", "[\n", "]", func(_ int, e testEvent, field string) string {
		return fmt.Sprintf(`{"process":%d,"type":%q,"f":%q,"value":%s%s},`, e.process, e.kind, e.f, jsonOf(e.value), optional(`,%q:77`, field))
	}, true},
	{"console log", "INFO jepsen.core Running test:\n", "INFO jepsen.core Run complete, writing\n", func(i int, e testEvent, field string) string {
		return "INFO jepsen.print " + logLine(i, e, field)
	}, true},
	{"history.txt", "", "", logLine, false},
	{"Porcupine", "", "", func(_ int, e testEvent, field string) string {
		value := fmt.Sprintf(`{"type":%q,"value":%s%s}`, e.kind, jsonOf(e.value), optional(`,%q:77`, field))
		if e.kind == "invoke" {
			value = fmt.Sprintf(`{"f":%q,"value":%s}`, e.f, jsonOf(e.value))
		}
		return fmt.Sprintf(`{"ClientId":%d,"Kind":%t,"Id":%[1]d,"Value":%[3]s}`, e.process, e.kind != "invoke", value)
	}, false},
	{"history.jsonl", `{"capsize":"history","version":1}` + "\n", "", func(i int, e testEvent, field string) string {
		return fmt.Sprintf(`{"index":%d,"time":%[1]d,"process":%d,"type":%q,"f":%q,"value":%s%s}`, i, e.process, e.kind, e.f,
			jsonOf(e.value), optional(`,%q:77`, field))
	}, true},
}

// write returns the events from a position on. The event at another position gets a further field.
func (f historyFormat) write(events []testEvent, from, extended int, field string) string {
	var text strings.Builder
	if from == 0 {
		text.WriteString(f.head)
	}
	for i := from; i < len(events); i++ {
		if i == extended {
			text.WriteString(f.line(i, events[i], field) + "\n")
		} else {
			text.WriteString(f.line(i, events[i], "") + "\n")
		}
	}
	return text.String() + f.foot
}

// forValidHistories calls check with a history of each store in each format that can hold it.
func forValidHistories(t *testing.T, check func(*rand.Rand, historyFormat, []testEvent)) {
	t.Helper()
	testenv.Slow(t)
	for seed := range uint64(2) {
		for _, name := range []string{"register", "counter", "set", "list", "queue", "lock", "transactions"} {
			random := rand.New(rand.NewPCG(seed, 1))
			events := simulateTest(random, correctObjects()[name])
			for _, f := range historyFormats {
				hasPlainValues := f.name == "Porcupine" || f.name == "history.jsonl"
				if hasPlainValues && (name == "lock" || name == "transactions") {
					continue
				}
				switch status, said := judgedText(t, f.write(events, 0, -1, ""), FileOptions{}); {
				case status == StatusValid:
					check(random, f, events)
				case status != StatusUnknown || name != "set": // its final read may have timed out
					t.Fatalf("seed %d, a whole %s in %s: %s: %s", seed, name, f.name, status, said)
				}
			}
		}
	}
}

// splitsOperation reports whether an operation is invoked before a position, and completes from there on.
func splitsOperation(events []testEvent, at int) bool {
	invoked := make(map[int]bool)
	return slices.ContainsFunc(events[at:], func(e testEvent) bool {
		invoked[e.process] = invoked[e.process] || e.kind == "invoke"
		return !invoked[e.process]
	})
}

func TestCuttingOffTheBeginningNeverMakesAValidHistoryInvalid(t *testing.T) {
	counts := make(map[Status]int)
	forValidHistories(t, func(random *rand.Rand, f historyFormat, events []testEvent) {
		for range 8 {
			from := 2 + random.IntN(len(events)-2)
			if !f.marksBeginning && !splitsOperation(events, from) {
				continue // such a file is also a whole history
			}
			text := f.write(events, from, -1, "")
			status, said := judgedText(t, text, FileOptions{})
			if counts[status]++; status == StatusInvalid || status == StatusFailed {
				t.Fatalf("%s: %s\n%s", status, said, text)
			}
		}
	})
	if counts[StatusValid] < 2*(counts[StatusUnknown]+counts[StatusUsage]) {
		t.Errorf("too few are decided: %v", counts)
	}
}

func TestAFieldThatIsAddedToAResultIsJudgedOrNamed(t *testing.T) {
	fields := []string{"zebra", "epoch", "old", "total", "code", "rejected", "debug-level", "position"}
	forValidHistories(t, func(random *rand.Rand, f historyFormat, events []testEvent) {
		for _, field := range fields {
			at := random.IntN(len(events))
			for events[at].kind != "ok" {
				at = random.IntN(len(events))
			}
			text := f.write(events, 0, at, field)
			if status, said := judgedText(t, text, FileOptions{}); !strings.Contains(said, field) {
				t.Errorf("%s: %s does not name the field of %s", status, said, f.line(at, events[at], field))
			}
		}
	})
}

func TestAReleaseBeforeAnyGrantSuggestsACutButStaysAViolation(t *testing.T) {
	early := logOf("0 release nil", "1 acquire nil")
	for _, c := range []struct {
		text, initial string
		hasHint       bool
	}{
		{early, "", true},
		{early, "nil", false},
		{logOf("0 acquire nil", "1 acquire nil", "0 release nil"), "", false},
	} {
		status, said := judgedText(t, c.text, FileOptions{Initial: c.initial})
		if status != StatusInvalid || strings.Contains(said, "may be missing") != c.hasHint {
			t.Errorf("%+v: %s: %s", c, status, said)
		}
	}
	_, advised, _ := strings.Cut(early, "\n")
	if status, said := judgedText(t, advised, FileOptions{}); status != StatusValid {
		t.Error(said)
	}
}
