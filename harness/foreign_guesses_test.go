package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheVerdictDoesNotDependOnThePath(t *testing.T) {
	var text string
	for i, line := range strings.SplitAfter(ednOf("read nil => 8", "add 2", "read nil => 10"), "\n") {
		text += strings.Replace(line, "{", fmt.Sprintf("{:index %d, ", 70+i), 1)
	}
	for _, name := range []string{"plain", "independent/7", "g-counter/today", "faults [:kill]"} {
		dir := filepath.Join(t.TempDir(), name)
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "history.edn"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		j, _, err := FileOptions{}.Judge(t.Context(), dir)
		if err != nil || j.Status != StatusInvalid || j.Reading.Workload != "counter" {
			t.Errorf("%s: %v, %v", name, j, err)
		}
	}
}

func TestASuspectedCutIsAtBestUnknownUnlessTheUserStatesTheBeginning(t *testing.T) {
	text := strings.Repeat(logOf("0 read nil => 6"), 80) + logOf("0 write 2", "0 read nil => %") + "Run complete, writing\n"
	checkStatuses(t, FileOptions{}, text, statuses{"2": StatusUnknown, "6": StatusInvalid})
	checkStatuses(t, FileOptions{Initial: "nil"}, text, statuses{"2": StatusInvalid})
	checkStatuses(t, FileOptions{Initial: "6"}, text, statuses{"2": StatusValid, "6": StatusInvalid})
}

func TestAnInitialValueAppliesToRegistersAndCounters(t *testing.T) {
	checkStatuses(t, FileOptions{Initial: "nil"}, ednOf("read nil => %", "write 2"),
		statuses{"nil": StatusValid, `"nil"`: StatusValid, "0": StatusInvalid})
	checkStatuses(t, FileOptions{Initial: "30"}, ednOf("add 2", "read nil => %"), statuses{"32": StatusValid, "2": StatusInvalid})
	checkStatuses(t, FileOptions{Initial: "0"}, ednOf("add 2", "read nil => %"),
		statuses{"2": StatusValid, "0": StatusInvalid, "#{2}": StatusValid, "#{}": StatusInvalid})
	write := "0\t:invoke\t:write\t4\n0\t:%\t:write\t4\n"
	checkStatuses(t, FileOptions{Initial: "9"}, logOf("0 read nil => 9")+write, statuses{"ok": StatusValid, "fail": StatusUnknown})
}

func TestAFirstReadOfZeroIsUnknownUnlessAnotherViolationFollows(t *testing.T) {
	checkStatuses(t, FileOptions{}, ednOf("read nil => 0", "write 2", "read nil => %"), statuses{"2": StatusUnknown, "0": StatusInvalid})
}

func TestTheInitialValueThatExplainsAHistoryIsNamed(t *testing.T) {
	for text, want := range map[string]string{
		ednOf("read nil => 5", "write 1", "write 5"):              "5",
		ednOf("cas [5 1]", "read nil => 1"):                       "5",
		ednOf(`read nil => "a b"`, `write "c"`):                   "'a b'",
		ednOf("add 2", "read nil => 102"):                         "100",
		ednOf("txn [[:r 1 nil] [:w 1 2]] => [[:r 1 7] [:w 1 2]]"): "7",
		ednOf("add 2", "read nil => 0"):                           "",
		ednOf("read nil => 5", "write 1", "read nil => 5"):        "",
	} {
		status, said := judgedText(t, text, FileOptions{})
		_, advice, _ := strings.Cut(said, "valid with --initial ")
		if got, _, _ := strings.Cut(advice, ","); status != StatusInvalid || got != want {
			t.Errorf("%s, want the value %q: %s", status, want, said)
		}
	}
}

func TestAResultThatIsNotUnderstoodIsNeitherASuccessNorAViolation(t *testing.T) {
	for _, result := range []string{
		`{:err-msg "later"}`, "{:server-busy true}", "{:request-timeout true}", "{:leader false}", "{:retry true}",
		`{:msg "overloaded"}`, `{:note "no quorum"}`, "{:throttled true}", `{:redirect "n2"}`, "{:rc 11}",
		"{:request-status 503}", "{:reply {:notLeader true}}",
	} {
		checkStatuses(t, FileOptions{}, ednOf("write 3", "write 4 => "+result, "read nil => %"),
			statuses{"3": StatusUnknown, "4": StatusUnknown, "9": StatusInvalid})
	}
	for _, result := range []string{`{:node "n1" :latency-ms 4}`, "{:error-msg nil :timeout false}", `{:cached true :msg "ok"}`} {
		checkStatuses(t, FileOptions{}, ednOf("write 3", "write 4 => "+result, "read nil => %"),
			statuses{"3": StatusInvalid, "4": StatusValid})
	}
	checkStatuses(t, FileOptions{}, ednOf(`write "no way"`, "read nil => %"),
		statuses{`"no way"`: StatusValid, ":no-quorum": StatusUnknown, `"way"`: StatusInvalid})
	checkStatuses(t, FileOptions{}, ednOf("add 10", "add-and-get 5 => %", "read nil => 15"), statuses{
		"[5 15]": StatusValid, "[5 5]": StatusInvalid, "[10 15]": StatusUnknown, ":later": StatusUnknown, "{:n 15}": StatusUsage,
	})
}

func TestEveryMappedFieldIsJudgedOrRefused(t *testing.T) {
	both := FileOptions{Mapping: fileWith(t, "output: {east: value, west: value}")}
	checkStatuses(t, both, ednOf("write 3", "write 4", "read nil => %"), statuses{
		"{:east 4 :west 4}": StatusValid, "{:east 3 :west 3}": StatusInvalid, "{:east 3 :west 4}": StatusUsage,
		"{:east 4 :west nil}": StatusUsage, "nil, :east 4, :west 4": StatusValid, "nil, :east 3, :west 3": StatusInvalid,
	})
	checkStatuses(t, FileOptions{Mapping: fileWith(t, "input: {table: key, row: key}")},
		ednOf("write 3, :table 1, :row %", "read 3, :table 1, :row %"), statuses{"1": StatusValid, "2": StatusUsage})
	checkStatuses(t, FileOptions{Mapping: fileWith(t, "output: {why: error}")},
		ednOf("write 3", "write 4 => {:why %}", "read nil => 3"), statuses{"nil": StatusInvalid, "7": StatusUnknown})
}

func TestAMappingCanSubtract(t *testing.T) {
	o := FileOptions{Mapping: fileWith(t, "operations: {add: add, take: subtract, spend: subtract-and-get}")}
	results := statuses{"3": StatusValid, "15": StatusInvalid}
	checkStatuses(t, o, ednOf("add 9", "take 2", "spend 4 => %"), results)
	checkStatuses(t, o, ednOf("add [:a 9]", "take [:a 2]", "spend [:a 4] => [:a %]"), results)
	checkStatuses(t, o, porcupineOf(`{"Op":"add","Value":9} => {}`, `{"Op":"take","Value":2} => {}`,
		`{"Op":"spend","Value":4} => {"Value":%}`), results)
}

func TestALeaseNeedsTimesThatCanBeRead(t *testing.T) {
	grants := func(first string) string {
		return ednOf("acquire nil, :time "+first, "acquire nil, :time %")
	}
	o := FileOptions{Lease: "5s"}
	checkStatuses(t, o, grants(`"100"`), statuses{`"6000000000"`: StatusValid, `"4000000000"`: StatusInvalid, "6.5": StatusUnknown})
	checkStatuses(t, o, grants(`"2031-02-03T04:05:00Z"`),
		statuses{`"2031-02-03T04:05:06Z"`: StatusValid, `"2031-02-03T04:05:04.5Z"`: StatusInvalid})
}

func TestUpdatesMayFailWhileTheNemesisOfAnotherToolIsActive(t *testing.T) {
	text := ednOf("write 7") + "{:process :nemesis, :type :info, :f :%}\n" + ednOf("read nil => 7")
	for second := range 15 {
		text += strings.Replace(ednOf(fmt.Sprintf("write 8, :time %d", int64(second)*1e9)), ":ok", ":fail", 1)
	}
	for f, want := range (statuses{"start-partition": StatusValid, "stop-partition": StatusUnknown}) {
		if got, said := judgedText(t, strings.Replace(text, "%", f, 1), FileOptions{}); got != want {
			t.Errorf("%s: %s: %s", f, got, said)
		}
	}
}

func TestTheValueThatARefusedSwapHasFoundIsARead(t *testing.T) {
	found := statuses{"8": StatusValid, "7": StatusInvalid}
	after := func(result string) string { return ednOf("write 7", "write 8", "cas [1 2] => "+result, "read 8") }
	checkStatuses(t, FileOptions{}, after("{:prev %, :swapped false}"), found)
	checkStatuses(t, FileOptions{}, after("{:swapped false, :old %}"), statuses{"1": StatusValid, "7": StatusInvalid})
	mapped := FileOptions{Mapping: fileWith(t, "output: {saw: old}")}
	checkStatuses(t, mapped, after("{:swapped false, :saw %}"), found)
	failed := strings.Replace(after("[1 2], :saw %"), ":ok, :process 2", ":fail, :process 2", 1)
	checkStatuses(t, mapped, failed, found)
	checkStatuses(t, mapped, failed, statuses{"nil": StatusValid, ":timeout": StatusValid})
	checkStatuses(t, FileOptions{Mapping: fileWith(t, `{output: {Saw: old}, outcomes: {"cas Ok=false": refused}}`)},
		porcupineOf(`{"Op":"write","Value":7} => {}`, `{"Op":"write","Value":8} => {}`,
			`{"Op":"cas","Expected":1,"Value":2} => {"Ok":false,"Saw":%}`), found)
}

func TestAKeywordAmongIntegersNeedsAMapping(t *testing.T) {
	results := statuses{":partitioned": StatusUnknown, "3": StatusValid, "4": StatusInvalid}
	checkStatuses(t, FileOptions{}, ednOf("write 3", "read nil => %"), results)
	checkStatuses(t, FileOptions{Mapping: fileWith(t, "output: {v: value}")}, ednOf("write 3", "read nil => {:v %}"), results)
	checkStatuses(t, FileOptions{}, ednOf("write :red", "read nil => %"), statuses{":blue": StatusInvalid})
	checkStatuses(t, FileOptions{Initial: ":blank"}, ednOf("write 3", "read nil => %"), statuses{":blank": StatusInvalid})
	settled := FileOptions{Mapping: fileWith(t, `{output: {v: value}, outcomes: {"read v=gone": fail}}`)}
	checkStatuses(t, settled, ednOf("add 3", "read nil => {:v :gone}", "read nil => {:v %}"),
		statuses{"#{3}": StatusValid, "#{}": StatusInvalid})
}

func TestARefusalOrAViolationNamesItsRemedy(t *testing.T) {
	for text, want := range map[string]string{
		ednOf("write 3", `read nil => "3"`):                        "is valid if they are the same",
		ednOf("write 3", "write 4", `read nil => "3"`):             "not valid even if they are the same",
		"{:valid? true}\n":                                         "history.edn",
		ednOf("write 3") + "{:type :info, :process 0, :f :mark}\n": "operations: {mark: ignore}",
	} {
		if _, said := judgedText(t, text, FileOptions{}); !strings.Contains(said, want) {
			t.Errorf("want %q: %s", want, said)
		}
	}
}
