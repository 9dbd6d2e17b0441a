package etcdraft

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

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

var tlaSeeds = flag.String("tla-seeds", "12", "number of correct clusters on etcd-raft")

// tlaTexts are the traces of a cluster, by node.
type tlaTexts map[string]string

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

func (texts tlaTexts) check(t *testing.T) invariants.TLAResult {
	t.Helper()
	return invariants.New(invariants.Options{}).CheckTLA(t.Context(), texts.files(t))
}

func violates(r invariants.TLAResult, i invariants.Invariant) bool {
	return slices.ContainsFunc(r.Report.Violations, func(v invariants.Violation) bool { return v.Invariant == i })
}

// runEtcdRaft returns traces of the real library, for each bug of the application and each seed.
func runEtcdRaft(t *testing.T, seeds string, bugs ...string) map[string][]tlaTexts {
	t.Helper()
	testenv.Slow(t)
	dir := t.TempDir()
	args := append([]string{"run", "-trimpath", "-tags=with_tla", "./testdata/traces", dir, seeds}, bugs...)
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

func (texts tlaTexts) replace(pattern, with string) tlaTexts {
	changed := make(tlaTexts)
	for node, text := range texts {
		changed[node] = regexp.MustCompile(pattern).ReplaceAllString(text, with)
	}
	return changed
}

func TestTLATracesOfACorrectApplicationAreValid(t *testing.T) {
	t.Parallel()
	var all strings.Builder
	for run, texts := range runEtcdRaft(t, *tlaSeeds, "none")["none"] {
		result := texts.check(t)
		if r := result.Report; len(r.Violations)+len(r.Incomplete)+len(r.Undecided) > 0 {
			t.Errorf("run %d: %+v", run, r)
		}
		for _, i := range invariants.All() {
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
	t.Parallel()
	runs := runEtcdRaft(t, "6", "vote", "term", "early", "alone", "request")
	for bug, broken := range map[string][]invariants.Invariant{
		"vote": {invariants.Durability}, "term": {invariants.TermMonotone, invariants.OneVote}, "early": {invariants.Durability}, "alone": {invariants.ElectionSafety},
		"request": {invariants.LeaderCompleteness, invariants.CommitSafety},
	} {
		for _, i := range broken {
			if !slices.ContainsFunc(runs[bug], func(texts tlaTexts) bool { return violates(texts.check(t), i) }) {
				t.Errorf("bug %q: no run violates %s", bug, i)
			}
		}
	}
}

func TestTLATracesAfterAnEdit(t *testing.T) {
	t.Parallel()
	texts := runEtcdRaft(t, "1", "none")["none"][0]
	t.Run("a bug of the library is a violation", func(t *testing.T) {
		for i, edit := range map[invariants.Invariant][2]string{
			invariants.VoteQuorum:       {`(BecomeLeader.*"conf":\[\[)`, `$1"7","8","9",`},
			invariants.UpToDateVotes:    {`(ReceiveRequestVoteRequest.*"logTerm":)\d+`, `${1}1`},
			invariants.LeaderAppendOnly: {`("Ready".*"StateLeader","log":)\d+`, `${1}3`},
			invariants.CommitRule:       {`("Commit".*"conf":\[\[)`, `$1"7","8","9",`},
		} {
			if result := texts.replace(edit[0], edit[1]).check(t); !violates(result, i) {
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
			if got := edited.check(t); !reflect.DeepEqual(got, want) || !invariants.IsTLA(t.Context(), edited.files(t)) {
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
	result := invariants.New(invariants.Options{}).CheckTLA(t.Context(), map[string]string{"n1": path})
	if r := result.Report; len(r.Violations)+len(r.Incomplete) > 0 || r.Checks[invariants.CommitRule] == 0 || len(result.Owners) != 10 {
		t.Errorf("%+v", result)
	}
}
