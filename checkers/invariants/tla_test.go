package invariants

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/testenv"
)

var tlaSeeds = flag.String("tla-seeds", "12", "number of correct clusters on etcd-raft")

// tlaTexts are the traces of a cluster, by node.
type tlaTexts map[string]string

// runEtcdRaft returns traces of the real library, for each bug of the application and each seed.
func runEtcdRaft(t *testing.T, seeds string, bugs ...string) map[string][]tlaTexts {
	t.Helper()
	dir := t.TempDir()
	args := append([]string{"run", "-trimpath", "-tags=with_tla", "./testdata/etcdraft", dir, seeds}, bugs...)
	if out, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	clusters, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	runs := make(map[string][]tlaTexts)
	for _, cluster := range clusters {
		texts := make(tlaTexts)
		for _, node := range []string{"n1", "n2", "n3"} {
			text, err := os.ReadFile(filepath.Join(dir, cluster.Name(), node))
			if err != nil {
				t.Fatal(err)
			}
			texts[node] = string(text)
		}
		bug, _, _ := strings.Cut(cluster.Name(), "-")
		runs[bug] = append(runs[bug], texts)
	}
	return runs
}

func (texts tlaTexts) files(t *testing.T) map[string]string {
	t.Helper()
	dir, paths := t.TempDir(), make(map[string]string)
	for node, text := range texts {
		paths[node] = filepath.Join(dir, node)
		if err := os.WriteFile(paths[node], []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}

func (texts tlaTexts) check(t *testing.T) TLAResult {
	t.Helper()
	return New(Options{}).CheckTLA(t.Context(), texts.files(t))
}

func (texts tlaTexts) replace(pattern, with string) tlaTexts {
	changed := make(tlaTexts)
	for node, text := range texts {
		changed[node] = regexp.MustCompile(pattern).ReplaceAllString(text, with)
	}
	return changed
}

func (r TLAResult) violates(i Invariant) bool {
	return slices.ContainsFunc(r.Report.Violations, func(v Violation) bool { return v.Invariant == i })
}

func TestTLATracesOfACorrectApplicationAreValid(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	var all strings.Builder
	for run, texts := range runEtcdRaft(t, *tlaSeeds, "none")["none"] {
		result := texts.check(t)
		if r := result.Report; len(r.Violations)+len(r.Incomplete)+len(r.Undecided) > 0 {
			t.Errorf("run %d: %+v", run, r)
		}
		for _, i := range All() {
			if checked := result.Report.Checks[i] > 0; run == 0 && checked == slices.Contains(result.Unsupported, i) {
				t.Errorf("%s has %d checks; unsupported: %v", i, result.Report.Checks[i], result.Unsupported)
			}
		}
		all.WriteString(texts["n1"])
	}
	for what, pattern := range map[string]string{
		"snapshot": `"MsgSnap"`, "joint configuration": `"\],\["`, "sole voter": `BecomeLeader.*"conf":\[\["1"\],\[\]`,
	} {
		if !regexp.MustCompile(pattern).MatchString(all.String()) {
			t.Errorf("no run has a %s", what)
		}
	}
}

func TestTLATracesShowTheBugsOfAnApplication(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	runs := runEtcdRaft(t, "6", "vote", "term", "early", "alone", "request")
	for bug, broken := range map[string][]Invariant{
		"vote": {Durability}, "term": {TermMonotone, OneVote}, "early": {Durability}, "alone": {ElectionSafety},
		"request": {LeaderCompleteness, CommitSafety},
	} {
		for _, i := range broken {
			if !slices.ContainsFunc(runs[bug], func(texts tlaTexts) bool { return texts.check(t).violates(i) }) {
				t.Errorf("bug %q: no run violates %s", bug, i)
			}
		}
	}
}

func TestTLATracesAfterAnEdit(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	texts := runEtcdRaft(t, "1", "none")["none"][0]
	t.Run("a bug of the library is a violation", func(t *testing.T) {
		for i, edit := range map[Invariant][2]string{
			VoteQuorum:       {`(BecomeLeader.*"conf":\[\[)`, `$1"7","8","9",`},
			UpToDateVotes:    {`(ReceiveRequestVoteRequest.*"logTerm":)\d+`, `${1}1`},
			LeaderAppendOnly: {`("Ready".*"StateLeader","log":)\d+`, `${1}3`},
			CommitRule:       {`("Commit".*"conf":\[\[)`, `$1"7","8","9",`},
		} {
			if result := texts.replace(edit[0], edit[1]).check(t); !result.violates(i) {
				t.Errorf("want a violation of %s: %+v", i, result.Report)
			}
		}
	})
	t.Run("another logger has the same result", func(t *testing.T) {
		want := texts.check(t)
		for name, edit := range map[string][2]string{
			"bare events":     {`\{"event":(.*)\}`, "$1"},
			"zap":             {`\{"event"`, `{"level":"debug","ts":1712329729.6,"msg":"trace","event"`},
			"other lines":     {`\n`, "\r\n\nlistening\n{\"msg\":\"x\",\"nid\":1}\n"},
			"byte order mark": {`^`, "\uFEFF"},
			"no last newline": {`\n$`, ""},
			"partial lines":   {`\{"event":\{"name":"InitState"|$`, `{"event":{"name":"Ready","nid":"1","conf":[$0`},
		} {
			edited := texts.replace(edit[0], edit[1])
			if got := edited.check(t); !reflect.DeepEqual(got, want) || !IsTLA(t.Context(), edited.files(t)) {
				t.Errorf("%s: %+v, want %+v", name, got, want)
			}
		}
	})
	t.Run("a damaged trace is incomplete and no violation", func(t *testing.T) {
		for says, damaged := range map[string]tlaTexts{
			"without a buffer":        texts.replace(`(?m)^(?:.*"name":"[SRC].*\n)+(.*InitState)`, "$1"),
			"or sampling":             texts.replace(`(.*\n.*\n).*\n`, "$1"),
			"must append":             texts.replace(`(?s)^.*(\{"event":\{"name":"InitState")`, "$1"),
			"not InitState":           texts.replace(`^.*\n`, ""),
			"n1:2: decode event":      texts.replace(`\{"event"`, `DEBUG $0`),
			`in the field "event"`:    texts.replace(`"event"`, `"raft"`),
			"with a new cluster":      texts.replace(`"log":`, `"log":99999999`),
			"its own file":            {"n1": texts["n1"], "n2": texts["n1"]},
			"has no event of etcd-ra": {"n1": texts["n1"], "n2": texts["n2"], "n3": texts["n3"], "n4": ""},
		} {
			if r := damaged.check(t).Report; len(r.Violations) > 0 || !strings.Contains(fmt.Sprint(r.Incomplete), says) {
				t.Errorf("want %q: %+v", says, r)
			}
		}
	})
}

// The module of the library has a trace of ten members in one file, written with zap.
func TestTLAExampleOfTheLibraryIsValid(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-f={{.Dir}}", "go.etcd.io/raft/v3").Output()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(strings.TrimSpace(string(out)), "tla", "example.ndjson")
	result := New(Options{}).CheckTLA(t.Context(), map[string]string{"n1": path})
	if r := result.Report; len(r.Violations)+len(r.Incomplete) > 0 || r.Checks[CommitRule] == 0 || len(result.Owners) != 10 {
		t.Errorf("%+v", result)
	}
}

const tlaLeader = `{"name":"BecomeLeader","nid":"2","state":{"term":3},"role":"StateLeader","log":4,"conf":[["2"],[]]}`

func TestTLALinesHaveTheTimeOfTheirLogger(t *testing.T) {
	want := Event{Node: "#2", Kind: Leader, Term: 3, Time: 1700000000_500000000}
	for _, stamp := range []string{
		`"ts":1700000000.5`, `"ts":1700000000500`, `"time":"2023-11-14T22:13:20.5Z"`, `"ts":"2023-11-14T23:13:20.500+0100"`,
	} {
		if e, ok := DecodeTLA([]byte(`{` + stamp + `,"event":` + tlaLeader + `}`)); !ok || !reflect.DeepEqual(e, want) {
			t.Errorf("%s: %v at %d", stamp, e, e.Time)
		}
	}
	if _, ok := DecodeTLA([]byte(goodLine)); ok || IsTLA(t.Context(), tlaTexts{"n1": goodLine}.files(t)) {
		t.Error("a line of the reference node counts as one of etcd-raft")
	}
}

// The sole voter of term 3 had requested votes in that term before a crash, with a shorter log.
func TestTLASurveyIgnoresACampaignThatACrashUndid(t *testing.T) {
	survey := newTLASurvey()
	for _, fields := range []string{
		`"InitState"`,
		`"SendRequestVoteRequest","state":{"term":3},"msg":{"logTerm":1,"index":3}`,
		`"InitState"`,
		`"BecomeLeader","state":{"term":2},"log":3`,
		`"SendAppendEntriesResponse","state":{"term":2},"msg":{"type":"MsgAppResp","index":4}`,
		`"BecomeCandidate","state":{"term":3}`,
		`"BecomeLeader","state":{"term":3},"log":4`,
	} {
		line, err := decodeTLA([]byte(`{"nid":"1","role":"any","conf":[],"name":` + fields + `}`))
		if err != nil || survey.add("n1", line) != nil {
			t.Fatal(fields, err)
		}
	}
	survey.finish(func(_, why string) { t.Error(why) })
	if term := survey.termAt(3, 4); term != 2 {
		t.Errorf("entry 4 has term %d, want 2", term)
	}
}

func FuzzTLA(f *testing.F) {
	line := func(name, message string) string {
		return strings.Replace(tlaLeader, `"BecomeLeader"`, `"`+name+`","msg":{`+message+`}`, 1) + "\n"
	}
	const vote, ack = `"type":"MsgVoteResp","term":3,"from":"2","to":"2"`, `"type":"MsgAppResp","term":3,"from":"2","to":"2","index":4`
	f.Add(strings.Repeat(line("InitState", "")+line("BecomeCandidate", "")+line("Send", vote)+line("Receive", vote)+
		line("BecomeLeader", "")+line("Send", ack)+line("Receive", ack), 2))
	f.Fuzz(func(t *testing.T, text string) {
		result := tlaTexts{"n1": text}.check(t)
		if slices.ContainsFunc(result.Unsupported, result.violates) {
			t.Errorf("%+v", result)
		}
	})
}
