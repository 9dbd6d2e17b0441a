package harness

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func fileWith(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// ednOf returns operations that follow each other, each by another process. An operation is "f argument => result", and
// without a result it repeats its argument.
func ednOf(operations ...string) (text string) {
	for process, op := range operations {
		f, values, _ := strings.Cut(op, " ")
		argument, result, differs := strings.Cut(values, " => ")
		if !differs {
			result = argument
		}
		text += fmt.Sprintf("{:type :invoke, :process %[1]d, :f :%[2]s, :value %[3]s}\n{:type :ok, :process %[1]d, :f :%[2]s, :value %[4]s}\n",
			process, f, argument, result)
	}
	return text
}

// porcupineOf returns operations that follow each other, each as "input => output".
func porcupineOf(operations ...string) (text string) {
	for i, op := range operations {
		input, output, _ := strings.Cut(op, " => ")
		text += fmt.Sprintf(`{"ClientId":%d,"Input":%s,"Call":%d,"Output":%s,"Return":%d}`+"\n", i%2-1, input, 10*i, output, 10*i+5)
	}
	return text
}

// verdictOf judges a history both in memory and from a temporary file.
func verdictOf(t *testing.T, o FileOptions, text string) (status Status, says string) {
	t.Helper()
	path := fileWith(t, text)
	for i, maxEvents := range []int{maxInMemory, 0} {
		j, _, err := o.judge(t.Context(), path, maxEvents)
		if errors.As(err, new(*UsageError)) {
			return StatusUsage, err.Error()
		} else if err != nil {
			t.Fatal(err)
		}
		if i > 0 && j.Status != status {
			t.Errorf("%s in memory, but %s from a file:\n%s", status, j.Status, text)
		}
		status, says = j.Status, j.Headline
	}
	return status, says
}

// In each history, % stands for a result with which it is valid, and for one with which it is not.
func TestForeignHistoriesGetTheVerdictOfWhatTheyMean(t *testing.T) {
	kv := func(op int, in, out string) string {
		return fmt.Sprintf(`{"Op":%d,"Key":"x","Value":%q} => {"Value":%q}`, op, in, out)
	}
	put := func(value string, version int, err string) string {
		return fmt.Sprintf(`{"Op":1,"Key":"x","Value":%q,"Version":%d} => {"Value":"","Version":0,"Err":%q}`, value, version, err)
	}
	get := func(output string) string { return `{"Op":0,"Key":"x","Value":"","Version":0} => {` + output + `}` }
	swap := func(op, arg1, arg2 int, output string) string {
		return fmt.Sprintf(`{"Op":%d,"Arg1":%d,"Arg2":%d} => {%s}`, op, arg1, arg2, output)
	}
	const final = "nil, :final? true => "
	for name, c := range map[string]struct {
		text, valid, invalid string
		options              FileOptions
	}{
		"the body of an echo":    {text: ednOf(`echo "hi" => {:echo %, :type "echo_ok"}`), valid: `"hi"`, invalid: `"ho"`},
		"maps in any order":      {text: ednOf("write {:a 1, :b #{2 3}}", "read nil => %"), valid: "{:b #{3 2}, :a 1}", invalid: "{:a 1}"},
		"repeated values":        {text: ednOf("write 1", "write 2", "write 1", "read nil => 1", "write 2", "read nil => %"), valid: "2", invalid: "1"},
		"pairs as values":        {text: ednOf("write [1 2]", "write [3 4]", "read nil => %"), valid: "(3 4)", invalid: "[1 2]"},
		"vectors with keys":      {text: ednOf("write [:k [1 2 3]]", "cas [:k [[1 2 3] [4]]]", "read [:k nil] => [:k %]"), valid: "[4]", invalid: "[1 2 3]"},
		"vectors of vectors":     {text: ednOf("write [[:a 1]]", "read nil => %"), valid: "[[:a 1]]", invalid: "[[:a 2]]"},
		"vectors, transactions":  {text: ednOf("txn [[:w :k [1 2]]]", "txn [[:r :k nil]] => [[:r :k %]]"), valid: "[1 2]", invalid: "[2 1]"},
		"a delete":               {text: ednOf("read nil", "write 7", "delete nil", "read nil => %"), valid: "nil", invalid: "7"},
		"a delete of one key":    {text: ednOf("put [:a 7]", "put [:b 7]", "delete :a", "get [:a nil]", "get [:b nil] => [:b %]"), valid: "7", invalid: "nil"},
		"a delete of an initial": {text: ednOf("read nil => 0", "delete nil", "read nil => %"), valid: "nil", invalid: "0", options: FileOptions{Initial: "0"}},
		"a delete of a string":   {text: ednOf(`append "a"`, "delete nil", `append "b"`, "read nil => %"), valid: `"b"`, invalid: `"ab"`},
		"each final total":       {text: ednOf("add 2", "add 3", "read nil => 2", "read "+final+"%, :final? true", "read "+final+"5"), valid: "5", invalid: "3"},
		"each final set":         {text: ednOf("broadcast 2", "read "+final+"%", "read "+final+"[2]"), valid: "[2]", invalid: "[]"},
		"unmarked final reads":   {text: logOf("0 broadcast 2", "1 read nil => []", "1 read nil => %"), valid: "[2]", invalid: "[]"},
		"a field as the key": {
			text:  strings.NewReplacer(":process 0", ":process 0, :row 1", ":process 1", ":process 1, :row %").Replace(ednOf("write 7", "read nil")),
			valid: "2", invalid: "1", options: FileOptions{Mapping: fileWith(t, "input: {row: key}")},
		},
		"the total of a bank": {text: ednOf("transfer {:from 0, :to 1, :amount 1}", "read nil => {0 4, 1 %}"), valid: "6", invalid: "5", options: FileOptions{Total: "10"}},

		"a key that was not found": {
			text:  porcupineOf(`{"Op":"Get","Key":1} => {"Value":0,"Found":false}`, `{"Op":"Get","Key":1} => {"Value":0,"Found":%}`, `{"Op":"Put","Key":1,"Value":3} => {"Value":0,"Found":false}`),
			valid: "false", invalid: "true",
		},
		"a swap, with omitempty": {
			text:  porcupineOf(`{"Op":"put","Value":1} => {}`, `{"Op":"cas","Old":1,"New":2} => {"Ok":true}`, `{"Op":"cas","Old":%,"New":3} => {}`),
			valid: "1", invalid: "2",
		},
		"objects as values":    {text: porcupineOf(`{"op":"set","val":{"a":1,"b":[2]}} => null`, `{"op":"get"} => {"val":%}`), valid: `{"b":[2],"a":1}`, invalid: `{"a":1}`},
		"6.824":                {text: porcupineOf(kv(0, "", ""), kv(1, "a", ""), kv(2, "b", ""), kv(0, "", "%")), valid: "ab", invalid: "a"},
		"6.824, an empty put":  {text: porcupineOf(kv(2, "a", ""), kv(1, "", ""), kv(0, "", "%")), valid: "", invalid: "a"},
		"6.5840, 2024":         {text: porcupineOf(kv(3, "a", ""), kv(3, "b", "%"), kv(0, "", "ab")), valid: "a", invalid: ""},
		"6.5840, a lost key":   {text: porcupineOf(get(`"Err":"ErrNoKey"`), put("a", 0, "OK"), get("%")), valid: `"Value":"a","Version":1,"Err":"OK"`, invalid: `"Err":"ErrNoKey"`},
		"6.5840, a version":    {text: porcupineOf(put("a", 0, "OK"), put("a", 1, "OK"), get(`"Value":"a","Version":%,"Err":"OK"`)), valid: "2", invalid: "1"},
		"6.5840, an old put":   {text: porcupineOf(put("a", 0, "OK"), put("b", 0, "%"), get(`"Value":"a","Version":1`)), valid: "ErrVersion", invalid: "OK"},
		"6.5840, a right put":  {text: porcupineOf(put("a", 0, "OK"), put("b", 1, "%")), valid: "ErrMaybe", invalid: "ErrVersion"},
		"6.5840, no such key":  {text: porcupineOf(put("a", 4, "ErrNoKey"), put("a", 0, "OK"), put("b", 4, "%")), valid: "ErrMaybe", invalid: "ErrNoKey"},
		"Porcupine's register": {text: porcupineOf(`{"Op":true,"Value":0} => 0`, `{"Op":false,"Value":9} => 0`, `{"Op":true,"Value":0} => %`), valid: "9", invalid: "0"},
		"Porcupine's set":      {text: porcupineOf(`{"Op":true,"Value":9} => {"Values":null,"Unknown":false}`, `{"Op":false,"Value":0} => {"Values":%,"Unknown":false}`), valid: "[9]", invalid: "null"},
		"Porcupine's etcd": {
			text: porcupineOf(swap(0, 0, 0, `"Ok":false,"Exists":false,"Value":0`), swap(1, 4, 0, `"Ok":false`), swap(2, 3, 5, `"Ok":false`),
				swap(2, 4, 0, `"Ok":false,"Unknown":true`), swap(0, 0, 0, `"Ok":false,"Exists":%,"Value":0`)),
			valid: "true", invalid: "false",
		},
	} {
		for result, want := range map[string]Status{c.valid: StatusValid, c.invalid: StatusInvalid} {
			if got, says := verdictOf(t, c.options, strings.ReplaceAll(c.text, "%", result)); got != want {
				t.Errorf("%s, with %s: %s, want %s: %s", name, result, got, want, says)
			}
		}
	}
}

// The mapping of each refusal is passed back with two meanings in place of its question marks, which change the verdict.
func TestAnUncertainMeaningIsAskedFor(t *testing.T) {
	const write, read = `{"Op":"write","Value":1} => {}`, `{"Op":"read"} => {"Value":1}`
	for name, c := range map[string]struct{ text, valid, invalid string }{
		"a write that failed":   {porcupineOf(`{"Op":"write","Value":1} => {"Ok":false}`, read), "unknown", "fail"},
		"an error":              {porcupineOf(write, `{"Op":"read"} => {"Err":"gone"}`, read), "fail", "absent"},
		"a zero":                {porcupineOf(`{"Op":"read"} => {"Value":0}`, `{"Op":"delete"} => {}`, `{"Op":"read"} => {"Value":0}`, write), "absent", "ok"},
		"a field":               {porcupineOf(write, `{"Op":"read","Weak":true} => {}`), "stale", "ignore"},
		"a second key":          {porcupineOf(`{"Op":"write","Value":1,"Table":"a"} => {}`, read), "ignore", "key"},
		"an append of nothing":  {porcupineOf(`{"Op":1,"Key":"x","Value":"a"} => {"Value":""}`, `{"Op":2,"Key":"x","Value":""} => {"Value":""}`, `{"Op":0,"Key":"x","Value":""} => {"Value":""}`), "delete", "append"},
		"a number of integers":  {porcupineOf(write, `{"Op":1,"Value":2} => {}`, read), "ignore", "write"},
		"an operation":          {ednOf("write 1", "reset nil", "read nil"), "delete", "ignore"},
		"no known operation":    {ednOf("store 1", "read nil => 1"), "write", ""},
		"a result with a field": {ednOf("write 1", "read nil => {:current 1}"), "value", ""},
	} {
		status, says := verdictOf(t, FileOptions{}, c.text)
		_, mapping, printed := strings.Cut(says, "--mapping:\n")
		if status != StatusUsage || !printed {
			t.Errorf("%s: %s: %s", name, status, says)
			continue
		}
		for meaning, want := range map[string]Status{c.valid: StatusValid, c.invalid: StatusInvalid, "?": StatusUsage} {
			if meaning == "" {
				continue
			}
			options := FileOptions{Mapping: fileWith(t, strings.ReplaceAll(mapping, `"?"`, `"`+meaning+`"`))}
			if got, says := verdictOf(t, options, c.text); got != want {
				t.Errorf("%s, as %s: %s, want %s: %s", name, meaning, got, want, says)
			}
		}
	}
}

func TestACompletionMustRepeatItsChange(t *testing.T) {
	for change, want := range map[string]Status{
		"write 1": StatusValid, `write 1 => "OK"`: StatusValid, "write 1 => nil": StatusValid,
		"write 1 => 2": StatusUnknown, "write 1 => false": StatusUnknown, "cas [nil 1] => [nil 2]": StatusUnknown,
		"txn [[:w 1 1] [:w 2 1]]": StatusValid, "txn [[:w 1 1] [:w 2 1]] => [[:w 1 1]]": StatusUnknown,
		"txn [[:w 1 2]] => [[:w 1 1]]": StatusUnknown, "txn [[:r 2 nil] [:w 1 1]] => [[:r 3 nil] [:w 1 1]]": StatusUnknown,
	} {
		read := "read nil => 1"
		if strings.HasPrefix(change, "txn") {
			read = "txn [[:r 1 nil]] => [[:r 1 1]]"
		}
		if got, says := verdictOf(t, FileOptions{}, ednOf(change, read)); got != want {
			t.Errorf("%s: %s, want %s: %s", change, got, want, says)
		}
	}
}

func TestTheJudgementSaysHowTheFileWasRead(t *testing.T) {
	j, report, err := JudgeFile(t.Context(), fileWith(t, ednOf("put [:a 1], :mood :good", "get [:a nil] => [:a 1]")), "")
	if err != nil {
		t.Fatal(err)
	}
	data, err := json.Marshal(j.Reading)
	if err != nil {
		t.Fatal(err)
	}
	text := string(data) + strings.Join(report.Notes, "\n")
	for _, want := range []string{
		`"format":"Jepsen's EDN","workload":"register","operations":{"get":"read","put":"write"}`, `"mood":"ignore"`,
		"operations: get → read, put → write", "ignored: mood", "values are [key value]",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in %s", want, text)
		}
	}
}

func TestTheLimitsOfACheckAreOptions(t *testing.T) {
	testenv.Slow(t)
	text := ednOf(`append "a"`, `read nil => "a"`)
	for options, want := range map[FileOptions]Status{
		{CheckTimeout: time.Hour, CheckMemory: 64 << 20}: StatusValid, {CheckTimeout: time.Nanosecond}: StatusUnknown,
		{CheckMemory: 1 << 20}: StatusUsage, {CheckTimeout: -1}: StatusUsage, {Total: "5"}: StatusUsage,
	} {
		if got, says := verdictOf(t, options, text); got != want {
			t.Errorf("%+v: %s, want %s: %s", options, got, want, says)
		}
	}
	long := fileWith(t, strings.Repeat("0 :invoke :append 1\n0 :ok :append 1\n", 150_000))
	if _, _, err := (FileOptions{CheckMemory: 64 << 20}).Judge(t.Context(), long); err == nil || !strings.Contains(err.Error(), "more than 64MiB") {
		t.Errorf("a history beyond the memory limit: %v", err)
	}
}
