package invariants

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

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

func (texts tlaTexts) check(t *testing.T) TLAResult {
	t.Helper()
	return New(Options{}).CheckTLA(t.Context(), texts.files(t))
}

func (r TLAResult) violates(i Invariant) bool {
	return slices.ContainsFunc(r.Report.Violations, func(v Violation) bool { return v.Invariant == i })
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
