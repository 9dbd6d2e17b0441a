package harness

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/reports"
)

func TestAHistoryInAFileIsJudged(t *testing.T) {
	const write = "{:type :invoke, :f :write, :value 1, :process 0}\n{:type :ok, :f :write, :value 1, :process 0}\n"
	const read = "{:type :invoke, :f :read, :value nil, :process 1}\n{:type :ok, :f :read, :value %, :process 1}\n"
	ours := `{"capsize":"history","version":1}
{"index":0,"time":0,"process":0,"type":"invoke","f":"write","key":"x","value":1}
{"index":1,"time":1,"process":0,"type":"ok","f":"write","key":"x","value":1}
{"index":2,"time":2,"process":1,"type":"invoke","f":"read","key":"x"}
{"index":3,"time":3,"process":1,"type":"ok","f":"read","key":"x","value":2}
`
	add := strings.ReplaceAll(write, ":write", ":add") + strings.ReplaceAll(read, "%", "#{1}")
	acquire := strings.ReplaceAll(write, ":write, :value 1", ":acquire, :value nil")
	const fork = `{:type :invoke, :f :write, :value [[:w 0 1]], :process 0} {:type :invoke, :f :write, :value [[:w 1 1]], :process 1}
		{:type :invoke, :f :read, :value [[:r 0 nil] [:r 1 nil]], :process 2} {:type :invoke, :f :read, :value [[:r 0 nil] [:r 1 nil]], :process 3}
		{:type :ok, :f :read, :value [[:r 0 1] [:r 1 nil]], :process 2} {:type :ok, :f :read, :value [[:r 0 nil] [:r 1 1]], :process 3}`
	transfer := strings.ReplaceAll(write, ":write, :value 1", ":transfer, :value {:from 0, :to 1, :amount 5}")
	for name, c := range map[string]struct {
		text, workload string
		status         Status
		says           string // of the error, or the headline
	}{
		"valid":                  {write + strings.ReplaceAll(read, "%", "1"), "", StatusValid, "2 operations on 1 key are"},
		"invalid":                {write + strings.ReplaceAll(read, "%", "nil"), "", StatusInvalid, "read"},
		"ours":                   {ours, "", StatusInvalid, "2"},
		"a set":                  {add, "set", StatusValid, "2 operations"},
		"a set without its name": {add, "", StatusValid, "2 operations"},
		"a counter":              {strings.Replace(add, "#{1}", "1", 1), "", StatusValid, "2 operations"},
		"set or counter":         {strings.ReplaceAll(write, ":write", ":add"), "", StatusUsage, "set or counter"},
		"writes of elements":     {write + strings.ReplaceAll(read, "%", "[]"), "", StatusInvalid, "1 is missing"},
		"a broadcast":            {strings.ReplaceAll(write, ":write", ":broadcast") + strings.ReplaceAll(read, "%", "[1]"), "", StatusValid, "1 elements"},
		"long fork":              {fork, "", StatusInvalid, "not strict-serializable"},
		"a value written twice":  {strings.Repeat(strings.ReplaceAll(write, ":value 1", ":value [[:w 0 1]]"), 2), "", StatusUnknown, "nothing to check"},
		"texts": {
			`{:type :invoke, :f :append, :key "k", :value "a", :process 0} {:type :ok, :f :append, :key "k", :value "a", :process 0}
			{:type :invoke, :f :get, :key "k", :value nil, :process 1} {:type :ok, :f :get, :key "k", :value "b", :process 1}`, "", StatusInvalid, `"b"`,
		},
		"kafka": {
			"{:type :invoke, :f :send, :value [[:send 0 1]], :process 0} {:type :ok, :f :send, :value [[:send 0 [0 1]]], :process 0}" +
				"{:type :invoke, :f :poll, :value [[:poll]], :process 1} {:type :ok, :f :poll, :value [[:poll {0 [[0 1]]}]], :process 1}", "", StatusValid, "1 polled",
		},
		"who knows": {strings.ReplaceAll(write, ":write", ":jump"), "", StatusUsage, "(jump) do not imply it"},
		"a queue":   {strings.ReplaceAll(write, ":write", ":enqueue") + strings.ReplaceAll(strings.ReplaceAll(read, ":read", ":dequeue"), "%", "1"), "", StatusValid, "2 operations"},
		"taken twice": {
			strings.ReplaceAll(write, ":write", ":enqueue") + strings.Repeat(strings.ReplaceAll(strings.ReplaceAll(read, ":read", ":dequeue"), "%", "1"), 2),
			"", StatusInvalid, "returned twice",
		},
		"a drained queue":        {strings.ReplaceAll(write, ":write", ":enqueue") + strings.ReplaceAll(strings.ReplaceAll(read, ":read", ":drain"), "%", "[1]"), "", StatusValid, "3 operations"},
		"a queue that lost":      {strings.ReplaceAll(write, ":write", ":enqueue") + strings.ReplaceAll(strings.ReplaceAll(read, ":read", ":drain"), "%", "[]"), "", StatusInvalid, "the queue contained one of [1]"},
		"a strange operation":    {strings.ReplaceAll(write, ":write", ":enqueue") + strings.ReplaceAll(write, ":write", ":peek"), "queue", StatusUnknown, "does not know the operation peek"},
		"a bank":                 {transfer + strings.ReplaceAll(read, "%", "{0 5, 1 95}") + transfer + strings.ReplaceAll(read, "%", "{1 100}"), "", StatusValid, "4 operations"},
		"a bank that loses":      {strings.ReplaceAll(read, "%", "{0 5, 1 95}") + transfer + strings.ReplaceAll(read, "%", "{0 0, 1 95}"), "", StatusInvalid, "95"},
		"a transfer of too much": {strings.ReplaceAll(read, "%", "{0 4, 1 96}") + transfer, "", StatusInvalid, "transfer"},
		"nothing":                {"", "", StatusUsage, "operations of clients"},
		"a mutex":                {acquire + strings.ReplaceAll(acquire, "acquire", "release") + strings.ReplaceAll(acquire, "0}", "1}"), "", StatusValid, "3 operations on 1 key are"},
		"two holders":            {acquire + strings.ReplaceAll(acquire, "0}", "1}"), "", StatusInvalid, "held the lock at the same time"},
		"a lock of a register":   {acquire + write, "", StatusUnknown, "nothing to check"},
		"a watch":                {strings.ReplaceAll(write, ":write", ":watch") + write, "", StatusUnknown, "changes received by watchers"},
		"ranges":                 {strings.ReplaceAll(write, ":write, :value 1", ":put, :value [1 2]"), "", StatusUnknown, "none of 1 operations"},
		"identifiers":            {strings.ReplaceAll(write, ":write", ":generate"), "", StatusValid, "1 identifiers"},
		"no such":                {write, "tetris", StatusUsage, "one of"},
		"a log": {
			"INFO  jepsen.core - hello\nINFO  jepsen.util - 4\t:invoke\t:write\t3\nINFO  jepsen.util - 4\t:ok\t:write\t3\n" +
				"INFO  jepsen.util - 1\t:invoke\t:read\tnil\nINFO  jepsen.util - 1\t:ok\t:read\t5\n",
			"", StatusInvalid, "by process 1 returned 5, but no operation writes 5",
		},
		"Porcupine's": {
			`[{"ClientId":0,"Kind":false,"Value":{"f":"write","value":1},"Id":0}, {"ClientId":1,"Kind":false,"Value":{"f":"read"},"Id":1},
			{"ClientId":1,"Kind":true,"Value":{"type":"ok","value":1},"Id":1}]`,
			"", StatusValid, "2 operations on 1 key are",
		},
		"Porcupine's, but wrong": {`[ {"ClientId":0} ]`, "", StatusFailed, "element 0"},
		"no history":             {"hello", "", StatusFailed, "line 1"},
		"ours, but wrong":        {ours + ours, "", StatusFailed, "history"},
	} {
		path := filepath.Join(t.TempDir(), "history")
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		judgement, report, err := JudgeFile(context.Background(), path, c.workload)
		if c.status >= StatusFailed {
			if err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: %v, want %q", name, err, c.says)
			}
			continue
		}
		if err != nil || judgement.Status != c.status || !strings.Contains(judgement.Headline, c.says) || report.Headline != judgement.Headline {
			t.Errorf("%s: %v: %+v", name, err, judgement)
		}
	}
}

func TestTheTextOfAHistoryHasOnlyWhatItsFileShows(t *testing.T) {
	const log = "0\t:invoke\t:add\t1\n0\t:ok\t:add\t1\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\t#{}\n"
	edn := func(timed bool, steps ...string) (text string) {
		for i, step := range steps {
			f, value, _ := strings.Cut(step, " ")
			for j, outcome := range []string{"invoke", "ok"} {
				text += fmt.Sprintf("{:type :%s, :process 0, :f :%s, :value %s", outcome, f, value)
				if timed {
					text += fmt.Sprintf(", :time %d000000", 2*i+j+1)
				}
				text += "}\n"
			}
		}
		return text
	}
	times := regexp.MustCompile(`latency|\d s\b`)
	for name, c := range map[string]struct {
		text, says string
		isTimed    bool
	}{
		"a log":              {log, "(process 1, lines 3–4)", false},
		"no times":           {edn(false, "add 1", "read #{}"), "(process 0) started", false},
		"times":              {edn(true, "add 1", "read #{}"), "0.003 s – 0.004 s", true},
		"incompatible reads": {edn(false, "add 1", "read #{1}", "add 2", "read #{2}"), "INVALID  Missing element", false},
		"only the second":    {edn(false, "add 1", "add 2", "read #{2}"), "INVALID  Missing element", false},
		"before its add":     {edn(false, "read #{1}", "add 1"), "INVALID  Read of a value", false},
	} {
		path := filepath.Join(t.TempDir(), "history")
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, report, err := JudgeFile(t.Context(), path, "set")
		if err != nil {
			t.Fatal(err)
		}
		var text strings.Builder
		if err := reports.WriteText(&text, report, false); err != nil {
			t.Fatal(err)
		}
		text.WriteString(report.Headline)
		if !strings.Contains(text.String(), c.says) || times.MatchString(text.String()) != c.isTimed {
			t.Errorf("%s: want %q in:\n%s", name, c.says, &text)
		}
	}
}

func TestTheTermsInAFileAreJudged(t *testing.T) {
	const begin = `{"capsize":"history","version":1}` + "\n"
	status := func(index, seconds int, term string) string {
		return fmt.Sprintf(`{"index":%d,"time":%d000000000,"process":"observer","type":"info","f":"status","node":"n1","status":{"up":true,"role":"follower",%s"loose":true}}`+"\n", index, seconds, term)
	}
	const operation = `{"index":3,"time":9000000000,"process":0,"type":"invoke","f":"write","key":"x","value":1}
{"index":4,"time":9000000001,"process":0,"type":"ok","f":"write","key":"x","value":1}
{"index":5,"time":9000000002,"process":0,"type":"invoke","f":"read","key":"x"}
{"index":6,"time":9000000003,"process":0,"type":"ok","f":"read","key":"x","value":1}
`
	for name, c := range map[string]struct {
		text   string
		status Status
		says   string
	}{
		"a term that falls":             {status(0, 1, `"term":4,`) + status(1, 5, ``) + status(2, 6, `"term":1,`), StatusInvalid, "n1 reported term 4 at 1.000 s, and the lower term 1 at 6.000 s"},
		"a term that rises":             {status(0, 1, `"term":4,`) + status(1, 5, ``) + status(2, 6, `"term":5,`), StatusValid, ""},
		"a term that falls, and writes": {status(0, 1, `"term":4,`) + status(1, 5, ``) + status(2, 6, `"term":1,`) + operation, StatusInvalid, "the lower term 1"},
		"the term of applied entries":   {status(0, 1, `"term":4,"appliedTerm":true,`) + status(2, 6, `"term":1,"appliedTerm":true,`), StatusUsage, ""},
	} {
		path := filepath.Join(t.TempDir(), "history.jsonl")
		if err := os.WriteFile(path, []byte(begin+c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		j, _, err := JudgeFile(t.Context(), path, "")
		if c.status == StatusUsage {
			if err == nil {
				t.Errorf("%s: %+v", name, j)
			}
			continue
		}
		if err != nil || j.Status != c.status || !strings.Contains(j.Headline, c.says) {
			t.Errorf("%s: %+v, %v", name, j, err)
		}
	}
}

// TestWhatAHistoryDoesNotSayIsAnOption has histories whose verdict depends on an option.
func TestWhatAHistoryDoesNotSayIsAnOption(t *testing.T) {
	const put, get = "{:type :invoke, :f :%, :value 1, :process 0}\n{:type :ok, :f :%, :value 1, :process 0}\n", "{:type :invoke, :f :read, :process 1}\n{:type :ok, :f :read, :value %, :process 1}\n"
	read := func(value string) string { return strings.Replace(get, "%", value, 1) }
	const transfer = "{:type :invoke, :f :transfer, :value {:from 0, :to 1, :amount 5}, :process 0}\n{:type :ok, :f :transfer, :value {:from 0, :to 1, :amount 5}, :process 0}\n"
	for name, c := range map[string]struct {
		text    string
		options FileOptions
		with    Status // the options
		without Status
	}{
		"an initial value": {read("0") + strings.ReplaceAll(put, "%", "write"), FileOptions{Initial: "0"}, StatusValid, StatusUnknown},
		"an initial value, and none later": {
			read("0") + strings.ReplaceAll(strings.ReplaceAll(put, "%", "write"), "1", "nil") + read("nil"), FileOptions{Initial: "0"}, StatusValid, StatusUnknown,
		},
		"an old set":        {strings.ReplaceAll(put, "%", "add") + read("[]") + read("[1]"), FileOptions{Consistency: "eventual"}, StatusValid, StatusInvalid},
		"an old snapshot":   {read("{0 5, 1 5}") + transfer + read("{0 5, 1 5}"), FileOptions{Consistency: "serializable"}, StatusUnknown, StatusInvalid},
		"an overdraft":      {read("{0 0, 1 5}") + transfer + read("{0 -5, 1 10}"), FileOptions{NegativeBalances: true}, StatusValid, StatusInvalid},
		"a missing balance": {read("{0 0, 1 5}") + transfer + read("{0 0, 1 nil}"), FileOptions{Consistency: "snapshot-isolation"}, StatusInvalid, StatusInvalid},
	} {
		path := filepath.Join(t.TempDir(), "history.edn")
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		for options, want := range map[FileOptions]Status{c.options: c.with, {}: c.without} {
			if j, _, err := options.Judge(t.Context(), path); err != nil || j.Status != want {
				t.Errorf("%s, %+v: %v: %+v", name, options, err, j)
			}
		}
	}
	for _, options := range []FileOptions{{Consistency: "strong"}, {Consistency: "read-committed"}} {
		path := filepath.Join(t.TempDir(), "history.edn")
		if err := os.WriteFile(path, []byte(read("1")+strings.ReplaceAll(put, "%", "write")), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, _, err := options.Judge(t.Context(), path); err == nil || !strings.Contains(err.Error(), "sequential") {
			t.Errorf("%+v: %v", options, err)
		}
	}
}

// A history of another tool may have texts as values, and no names of nodes. Sentences about it are whole, and have
// its texts.
func TestViolationsOfTextsWithoutNodesCanBeRead(t *testing.T) {
	number := regexp.MustCompile(`-\d{19}`) // what stands for a text
	done := func(f, input, output string) string {
		return "{:type :invoke, :process 0, :f " + f + ", :value " + input + "} {:type :ok, :process 0, :f " + f +
			", :value " + output + "}\n"
	}
	put := func(f string) string { return done(f, `"x"`, `"x"`) }
	for name, c := range map[string]struct{ text, says string }{
		"identifiers":  {strings.Repeat(done(":generate", "nil", `"x"`), 2), `a node returned "x" to process 0, and a node`},
		"a set":        {put(":add") + done(":read", "nil", `["y"]`), `"y"`},
		"a broadcast":  {put(":broadcast") + done(":read", "nil", "[]"), `a node acknowledged "x", but the last read does`},
		"a queue":      {put(":enqueue") + done(":dequeue", "nil", `"y"`), `"y" was not enqueued`},
		"a register":   {put(":write") + done(":cas", `["y" "z"]`, `["y" "z"]`), `replaced "y" by "z"`},
		"transactions": {done(":txn", `[[:append 1 "x"]]`, `[[:append 1 "x"]]`) + done(":txn", "[[:r 1 nil]]", `[[:r 1 ["y"]]]`), `"y" was never written`},
		"an echo":      {done(":echo", `"x"`, `"y"`), `a node returned "y" to a request with "x"`},
		"messages": {
			done(":send", `[[:send 1 "x"]]`, `[[:send 1 [0 "x"]]]`) + done(":send", `[[:send 1 "y"]]`, `[[:send 1 [1 "y"]]]`) +
				done(":poll", "[[:poll]]", `[[:poll {1 [[1 "y"]]}]]`),
			`a node acknowledged the message "x"`,
		},
	} {
		path := filepath.Join(t.TempDir(), "history.edn")
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		j, _, err := JudgeFile(t.Context(), path, "")
		if err != nil || j.Status != StatusInvalid || !strings.Contains(j.Headline, c.says) {
			t.Errorf("%s: %v: %+v, want %s", name, err, j, c.says)
			continue
		}
		for _, r := range j.Results {
			sentences := []string{r.Summary}
			if e := checkers.Find[*checkers.LinearizabilityEvidence](r); e != nil {
				for _, v := range e.Violations {
					sentences = append(sentences, v.Explanation)
				}
			}
			if all := strings.Join(sentences, "\n"); number.MatchString(all) {
				t.Errorf("%s: %s", name, all)
			}
		}
	}
}

// A long history of registers is judged without being held, by all who judge a short one. Others are
// held, however long they are.
func TestALongHistoryIsReadFromItsFile(t *testing.T) {
	const begin = `{"capsize":"history","version":1}
{"index":0,"time":0,"process":0,"type":"invoke","f":"%F","key":"x","value":1}
{"index":1,"time":1,"process":0,"type":"ok","f":"%F","key":"x","value":1}
{"index":2,"time":2,"process":1,"type":"invoke","f":"read","key":"x"}
{"index":3,"time":3,"process":1,"type":"ok","f":"read","key":"x","value":`
	edn := func(f, read string) string {
		return fmt.Sprintf("{:type :invoke, :f :%[1]s, :value 1, :process 0} {:type :ok, :f :%[1]s, :value 1, :process 0} {:type :invoke, :f :read, :process 1} {:type :ok, :f :read, :value %[2]s, :process 1}", f, read)
	}
	for _, c := range []struct {
		f, read string
		status  Status
	}{{"write", "1", StatusValid}, {"write", "2", StatusInvalid}, {"append", "[1]", StatusValid}, {"append", "[]", StatusInvalid}} {
		path := filepath.Join(t.TempDir(), "history.jsonl")
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(begin, "%F", c.f)+c.read+"}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		j, report, err := FileOptions{}.judge(t.Context(), path, 3)
		if err != nil {
			t.Fatal(err)
		}
		notes := strings.Join(j.Notes, "\n")
		if j.Status != c.status || len(report.History) != 4 || checkers.Find[*checkers.Statistics](j.Results[len(j.Results)-1]).Operations[""].OK != 2 {
			t.Errorf("%s, read %s: %+v", c.f, c.read, j)
		}
		if strings.Contains(notes, "skipped") {
			t.Errorf("%s, read %s: %s", c.f, c.read, notes)
		}
		if err := os.WriteFile(path, []byte(edn(c.f, c.read)), 0o600); err != nil {
			t.Fatal(err)
		}
		if j, _, err := (FileOptions{}).judge(t.Context(), path, 1); err != nil || j.Status != c.status {
			t.Errorf("%s, read %s, in EDN: %v: %+v", c.f, c.read, err, j)
		}
	}
}

func TestLongTransactionsAreJudgedFromAFile(t *testing.T) {
	const text = `{:type :invoke, :f :txn, :value [[:append 1 1]], :process 0} {:type :ok, :f :txn, :value [[:append 1 1]], :process 0}
{:type :invoke, :f :txn, :value [[:r 1 nil]], :process 1} {:type :ok, :f :txn, :value [[:r 1 %s]], :process 1}`
	path := filepath.Join(t.TempDir(), "history.edn")
	for read, status := range map[string]Status{"[1]": StatusValid, "[]": StatusInvalid} {
		if err := os.WriteFile(path, fmt.Appendf(nil, text, read), 0o600); err != nil {
			t.Fatal(err)
		}
		whole, _, err := FileOptions{}.judge(t.Context(), path, maxInMemory)
		if err != nil {
			t.Fatal(err)
		}
		part, report, err := FileOptions{}.judge(t.Context(), path, 0)
		if err != nil || len(report.History) != 1 || part.Status != status || part.Headline != whole.Headline {
			t.Errorf("read %s: %v: %+v, want %+v", read, err, part, whole)
		}
	}
}

func TestInitialValuesAreTheOldestInEveryModel(t *testing.T) {
	// Two transactions read two registers and write one each: neither can be first, whatever the order of real time.
	const skew = `{:type :invoke, :f :txn, :value [[:r :x nil] [:w :y 1]], :process 0}
{:type :invoke, :f :txn, :value [[:r :y nil] [:w :x 1]], :process 1}
{:type :ok, :f :txn, :value [[:r :x 0] [:w :y 1]], :process 0}
{:type :ok, :f :txn, :value [[:r :y %d] [:w :x 1]], :process 1}`
	path := filepath.Join(t.TempDir(), "history.edn")
	for read, status := range map[int]Status{0: StatusInvalid, 1: StatusValid} {
		if err := os.WriteFile(path, fmt.Appendf(nil, skew, read), 0o600); err != nil {
			t.Fatal(err)
		}
		if j, _, err := (FileOptions{Initial: "0", Consistency: "serializable"}).Judge(t.Context(), path); err != nil || j.Status != status {
			t.Errorf("read %d: %v: %+v", read, err, j)
		}
	}
}

func TestLinearizationsAreWritten(t *testing.T) {
	dir := t.TempDir()
	path, to := filepath.Join(dir, "history.edn"), filepath.Join(dir, "orders.jsonl")
	const text = "{:type :invoke, :f :write, :value 1, :process 0}\n{:type :invoke, :f :read, :value nil, :process 1}\n{:type :ok, :f :read, :value 1, :process 1}"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := (FileOptions{Workload: ""}).WriteOrders(t.Context(), path, to); err != nil {
		t.Fatal(err)
	}
	if data, err := os.ReadFile(to); err != nil || string(data) != `{"key":"","verdict":"valid","method":"unique values","invoked":[0,1]}`+"\n" {
		t.Errorf("%v: %s", err, data)
	}
	shifted := filepath.Join(dir, "initial.jsonl") // the value at the beginning is an operation more, but not in the file
	if err := (FileOptions{Initial: "5"}).WriteOrders(t.Context(), path, shifted); err != nil {
		t.Fatal(err)
	}
	if data, err := os.ReadFile(shifted); err != nil || !strings.Contains(string(data), `"invoked":[0,1]}`) {
		t.Errorf("%v: %s", err, data)
	}
	if err := (FileOptions{Workload: ""}).WriteOrders(t.Context(), path, to); err == nil {
		t.Error("a file that is there was written over")
	}
	if err := (FileOptions{Workload: "unique-ids"}).WriteOrders(t.Context(), path, filepath.Join(dir, "none")); err == nil || !strings.Contains(err.Error(), "linearizability checker") {
		t.Error(err)
	}
}

func TestARunIsExported(t *testing.T) {
	dir := Directory(t.TempDir())
	if err := os.WriteFile(dir.History(), []byte(`{"capsize":"history","version":1}`+"\n"+`{"index":0,"time":0,"process":0,"type":"invoke","f":"write","key":"x","value":1}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	to := filepath.Join(t.TempDir(), "history.edn")
	if err := Export(dir, to); err != nil {
		t.Fatal(err)
	}
	if data, err := os.ReadFile(to); err != nil || !strings.Contains(string(data), `:f :write, :value ["x" 1]`) {
		t.Errorf("%v: %s", err, data)
	}
	if err := Export(dir, to); err == nil {
		t.Error("a file that is there was written over")
	}
	to = t.TempDir() + "/keys/"
	if err := Export(dir, to); err != nil {
		t.Fatal(err)
	}
	if data, err := os.ReadFile(to + "x.edn"); err != nil || !strings.Contains(string(data), `:f :write, :value 1`) {
		t.Errorf("%v: %s", err, data)
	}
	if err := Export(dir, to); err == nil {
		t.Error("a directory that is there was used again")
	}
	to = filepath.Join(t.TempDir(), "history.json")
	if err := Export(dir, to); err != nil {
		t.Fatal(err)
	}
	if data, err := os.ReadFile(to); err != nil || !strings.Contains(string(data), `"Value":{"f":"write","key":"x","value":1}`) {
		t.Errorf("%v: %s", err, data)
	}
}
