package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// logOf returns a history.txt of operations that follow each other, each as "process f argument => result".
func logOf(operations ...string) (text string) {
	for _, op := range operations {
		process, rest, _ := strings.Cut(op, " ")
		f, values, _ := strings.Cut(rest, " ")
		argument, result, differs := strings.Cut(values, " => ")
		if !differs {
			result = argument
		}
		text += fmt.Sprintf("%[1]s\t:invoke\t:%[2]s\t%[3]s\n%[1]s\t:ok\t:%[2]s\t%[4]s\n", process, f, argument, result)
	}
	return text
}

// eventsOf returns EDN with an event for each "process type f value", which further fields may follow.
func eventsOf(events ...string) (text string) {
	for _, e := range events {
		parts := strings.SplitN(e, " ", 4)
		text += fmt.Sprintf("{:process %s, :type :%s, :f :%s, :value %s}\n", parts[0], parts[1], parts[2], parts[3])
	}
	return text
}

// statuses are the wanted statuses of a history, by the text that replaces its %.
type statuses map[string]Status

func checkStatuses(t *testing.T, o FileOptions, text string, all statuses) {
	t.Helper()
	for replacement, want := range all {
		history := strings.ReplaceAll(text, "%", replacement)
		if got, says := verdictOf(t, o, history); got != want {
			t.Errorf("%s, want %s: %s\n%.600s", got, want, says, history)
		}
	}
}

func TestMaelstromsSetsAndCountersOnlyHaveToConverge(t *testing.T) {
	counter := logOf("0 add 4", "1 read nil => 0", "1 add 3", "1 read nil => 3", "0 read nil => %", "1 read nil => 7")
	set := logOf("0 add 4", "1 read nil => []", "1 add 3", "0 read nil => %", "1 read nil => [3 4]")
	checkStatuses(t, FileOptions{Workload: "g-counter"}, counter, statuses{"7": StatusValid})
	checkStatuses(t, FileOptions{Workload: "pn-counter"}, counter, statuses{"4": StatusInvalid})
	checkStatuses(t, FileOptions{Consistency: "linearizable"}, counter, statuses{"7": StatusInvalid})
	checkStatuses(t, FileOptions{Workload: "g-set"}, set, statuses{"[4 3]": StatusValid, "[4]": StatusInvalid, "[4 3 9]": StatusInvalid})
	// Without a flag, the user must choose, unless the choice does not matter.
	checkStatuses(t, FileOptions{}, counter, statuses{"7": StatusUsage, "4": StatusInvalid})
	checkStatuses(t, FileOptions{}, set, statuses{"[4 3]": StatusUsage, "[4]": StatusInvalid})
	checkStatuses(t, FileOptions{Workload: "set"}, set, statuses{"[4 3]": StatusInvalid})
	checkStatuses(t, FileOptions{}, logOf("0 add 4", "1 read nil => 0", "1 read nil => 4", "% read nil => 4"), statuses{"0": StatusUsage, "1": StatusInvalid})
}

func TestAConvergentHistoryInMaelstromsStoreIsNotRefused(t *testing.T) {
	set := logOf("0 add 4", "1 read nil => []", "1 add 3", "0 read nil => %", "1 read nil => [3 4]")
	for last, want := range map[string]Status{"[4 3]": StatusValid, "[4]": StatusInvalid} {
		dir := filepath.Join(t.TempDir(), "g-set", "20310203T040506.007Z")
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		t.Chdir(dir)
		if err := os.WriteFile("history.txt", []byte(strings.ReplaceAll(set, "%", last)), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{dir, "history.txt"} {
			if j, _, err := (FileOptions{}).Judge(t.Context(), path); err != nil || j.Status != want {
				t.Errorf("%s with %s: %v: %+v, want %s", path, last, err, j, want)
			}
		}
	}
}

func TestUnmarkedFinalReadsAreJudged(t *testing.T) {
	const both = "[5 6]"
	everyProcess := logOf("0 broadcast 5", "1 broadcast 6", "1 read nil => [6]", "0 read nil => %", "1 read nil => "+both)
	checkStatuses(t, FileOptions{}, everyProcess, statuses{both: StatusValid, "[5]": StatusInvalid})
	someProcesses := logOf("0 broadcast 5", "0 broadcast 6", "1 read nil => %", "2 read nil => "+both)
	checkStatuses(t, FileOptions{}, someProcesses, statuses{both: StatusValid, "[5]": StatusUnknown})
	timed := eventsOf("0 invoke broadcast 5, :time 1", "0 ok broadcast 5, :time 2", "1 invoke read nil, :time %", "1 ok read [], :time %",
		"2 invoke read nil, :time 11000000000", "2 ok read [5], :time 11000000001")
	checkStatuses(t, FileOptions{}, timed, statuses{"3": StatusValid, "10000000000": StatusInvalid})
}

func TestAFailedSwapIsRefusedOnlyIfTheMappingSaysSo(t *testing.T) {
	refused := FileOptions{Mapping: fileWith(t, `outcomes: {"cas type=fail": refused}`)}
	for _, text := range []string{
		logOf("0 write 8") + "1 :invoke :cas [% 9]\n1 :fail :cas [% 9]\n" + logOf("0 read nil => 8"),
		ednOf("write 8") + eventsOf("1 invoke cas [% 9]", "1 fail cas [% 9]") + ednOf("read nil => 8"),
	} {
		checkStatuses(t, FileOptions{}, text, statuses{"8": StatusValid})
		checkStatuses(t, refused, text, statuses{"7": StatusValid, "8": StatusInvalid})
	}
}

func TestNumbersCountByTheirValues(t *testing.T) {
	var none FileOptions
	checkStatuses(t, none, ednOf("add 10M", "add 2.0", "read nil => %"), statuses{
		"12": StatusValid, "12.00M": StatusValid, "1.2e1": StatusValid, "24/2": StatusValid, "12N": StatusValid,
		"11.0": StatusInvalid, "12.5": StatusInvalid, `"12"`: StatusUsage,
	})
	checkStatuses(t, none, ednOf("add 0.5", "add 0.5", "read nil => %"), statuses{"1": StatusUsage})
	checkStatuses(t, none, ednOf("write 2.50M", "read nil => %"), statuses{"2.5": StatusValid, "2": StatusInvalid})
	checkStatuses(t, none, ednOf("read nil => {0 5M, 1 5M}", "transfer {:from 0, :to 1, :amount 2M}", "read nil => {0 3.0, 1 %}"),
		statuses{"7M": StatusValid, "8M": StatusInvalid, "7.5M": StatusUsage})
}

func TestAKeyMayBeAnyValue(t *testing.T) {
	for _, keys := range [][2]string{
		{"[4 1]", "[4 2]"}, {"[:users 1]", "[:users 2]"}, {`["w" 1]`, `["w" 2]`}, {"[[1] 2 3]", "[]"}, {"{:a 1}", "{:a 2}"},
		{"7", `"7"`}, {`"7"`, "7"}, {":a", `"a"`},
	} {
		for _, text := range []string{
			ednOf("write [A 1]", "write [B 2]", "cas [B [2 3]]", "read [A nil] => [A %]"),
			ednOf("add [A 1]", "add [B 3]", "read [A nil] => [A #{%}]"),
			ednOf("enqueue [B 3]", "enqueue [A 1]", "dequeue [A nil] => [A %]"),
			ednOf("txn [[:w A 1] [:w B 3]]", "txn [[:r A nil]] => [[:r A %]]"),
			ednOf("txn [A [[:w 0 1]]]", "txn [B [[:w 0 3]]]", "txn [A [[:r 0 nil]]] => [A [[:r 0 %]]]"),
		} {
			text = strings.NewReplacer("A", keys[0], "B", keys[1]).Replace(text)
			checkStatuses(t, FileOptions{}, text, statuses{"1": StatusValid, "3": StatusInvalid})
		}
	}
	values := ednOf("write [[4 1] 1]", "write [[4 2] 2]", "read nil => %")
	checkStatuses(t, FileOptions{}, values, statuses{"[[4 2] 2]": StatusValid, "[[4 1] 1]": StatusInvalid})
}

func TestLinesOutOfOrderAreRefusedIfTheOrderMatters(t *testing.T) {
	for _, fields := range []string{":index #", ":time #", ":index #, :time #0"} {
		at := func(event string, place int) string {
			return event + ", " + strings.ReplaceAll(fields, "#", fmt.Sprint(place))
		}
		// The lines of each process stand together. The read was in fact between the two writes.
		text := eventsOf(at("0 invoke write 5", 1), at("0 ok write 5", 2), at("0 invoke write 6", 5), at("0 ok write 6", 6),
			at("1 invoke read nil", 3), at("1 ok read %", 4))
		checkStatuses(t, FileOptions{}, text, statuses{"5": StatusUsage, "6": StatusUsage, "7": StatusInvalid})
		if _, says := verdictOf(t, FileOptions{}, strings.ReplaceAll(text, "%", "5")); !strings.Contains(says, "line 5 has") {
			t.Error(says)
		}
		overlapping := eventsOf(at("0 invoke write 5", 1), at("0 ok write 5", 4), at("1 invoke read nil", 2), at("1 ok read %", 3))
		checkStatuses(t, FileOptions{}, overlapping, statuses{"5": StatusValid, "nil": StatusUsage})
	}
	ignoring := FileOptions{Mapping: fileWith(t, "input: {index: ignore}")}
	text := eventsOf("0 invoke write 5, :index 2", "0 ok write 5, :index 3", "1 invoke read nil, :index 0", "1 ok read %, :index 1")
	checkStatuses(t, ignoring, text, statuses{"5": StatusValid, "nil": StatusInvalid})
}

func TestEachEntryOfAMappingMustMatch(t *testing.T) {
	jepsen := eventsOf("0 invoke store 4", `0 fail store 4, :error [:no-answer "n2"]`, "1 invoke read nil", "1 ok read 4")
	porcupine := porcupineOf(`{"Op":"store","Value":4} => {"Err":"lost"}`, `{"Op":"read"} => {"Value":4}`)
	for _, c := range []struct {
		text, mapping string
		want          Status
		says          string
	}{
		{jepsen, `outcomes: {"write error=no-answer": unknown}`, StatusValid, ""},
		{jepsen, `outcomes: {"store error=*": unknown, "store type=fail": fail}`, StatusValid, ""},
		{jepsen, `outcomes: {"write type=fail": fail}`, StatusInvalid, ""},
		{jepsen, `outcomes: {"write error=no-anwser": unknown}`, StatusUsage, `"write error=no-anwser" (outcomes)`},
		{jepsen, `input: {row: key}`, StatusUsage, `"row" (input)`},
		{jepsen, `output: {current: value}`, StatusUsage, `"current" (output)`},
		{ednOf("write 1", "read nil => 1"), "", StatusUsage, `"store" (operations)`},
		{porcupine, `outcomes: {"write Err=lost": unknown}`, StatusValid, ""},
		{porcupine, `outcomes: {"store Err=*": fail}`, StatusInvalid, ""},
		{porcupine, `outcomes: {"write Err=*": fail, "write Err=lots": unknown}`, StatusUsage, `"write Err=lots" (outcomes)`},
	} {
		options := FileOptions{Mapping: fileWith(t, "operations: {store: write}\n"+c.mapping)}
		if got, says := verdictOf(t, options, c.text); got != c.want || !strings.Contains(says, c.says) {
			t.Errorf("%s: %s, want %s: %s", c.mapping, got, c.want, says)
		}
	}
}

func TestAHistoryWithoutInvocationsIsCheckedWithoutRealTime(t *testing.T) {
	lists := eventsOf("0 ok txn [[:append :p 1] [:r :q %]]", "1 ok txn [[:append :q 2] [:r :p nil]]", "0 fail txn [[:append :q 3]]")
	checkStatuses(t, FileOptions{Consistency: "serializable"}, lists, statuses{"[2]": StatusValid, "nil": StatusInvalid, "[3]": StatusInvalid})
	checkStatuses(t, FileOptions{}, lists, statuses{"[2]": StatusUnknown, "nil": StatusInvalid})
	register := eventsOf("0 ok write 1", "0 ok write 2", "% ok read 1")
	checkStatuses(t, FileOptions{Consistency: "sequential"}, register, statuses{"1": StatusValid, "0": StatusInvalid})
	checkStatuses(t, FileOptions{}, ednOf("write 1")+eventsOf("0 ok read %"), statuses{"1": StatusUsage})
}

func TestALongLoadPhaseDoesNotDecideTheLayout(t *testing.T) {
	testenv.Slow(t)
	for _, c := range []struct{ load, last string }{
		{"put [3 #]", "get [3 nil] => [3 %]"},
		{"write [[:t 3] #]", "read [[:t 3] nil] => [[:t 3] %]"},
		{"write [3 #]", "read nil => [3 %]"},
	} {
		var text strings.Builder
		for i := range 5200 {
			text.WriteString(ednOf(strings.ReplaceAll(c.load, "#", fmt.Sprint(i))))
		}
		checkStatuses(t, FileOptions{}, text.String()+ednOf(c.last), statuses{"5199": StatusValid, "5198": StatusInvalid})
	}
}

func TestAClientNeedsANumberWhichMayBeInQuotes(t *testing.T) {
	text := ednOf("write 3") + eventsOf("% invoke read nil", "% ok read 4") + ednOf("read nil => 3")
	checkStatuses(t, FileOptions{}, text, statuses{":monitor": StatusUsage, `"monitor"`: StatusUsage, `"2"`: StatusInvalid})
}

func TestALongReadIsOneViolation(t *testing.T) {
	var elements strings.Builder
	for i := range 50_000 {
		fmt.Fprint(&elements, i, " ")
	}
	j, _, err := JudgeFile(t.Context(), fileWith(t, ednOf("add 0", "read nil => ["+elements.String()+"]")), "")
	if err != nil {
		t.Fatal(err)
	}
	if found := checkers.Find[*checkers.FindingsEvidence](j.Results...); j.Status != StatusInvalid || len(found.Violations)+found.More != 1 {
		t.Errorf("%s, with %d violations", j.Status, len(found.Violations)+found.More)
	}
	drain := ednOf("enqueue 0", "drain nil => [%]")
	checkStatuses(t, FileOptions{CheckMemory: 64 << 20}, drain, statuses{"0": StatusValid, strings.Repeat("0 ", 200_000): StatusUsage})
}

func TestAFileWithoutAVerdictSaysWhy(t *testing.T) {
	for text, want := range map[string]string{
		"":                                  "has no events",
		eventsOf(":nemesis info start nil"): "only operations that are ignored",
		eventsOf("0 invoke write 1", "0 fail write 1"):                            "no operation succeeded",
		`{"capsize":"history","version":1}` + "\n{oops}\n" + `{"index":1}` + "\n": "line 2",
	} {
		if _, says := verdictOf(t, FileOptions{}, text); !strings.Contains(says, want) {
			t.Errorf("%q: %s, want %q", text, says, want)
		}
	}
}
