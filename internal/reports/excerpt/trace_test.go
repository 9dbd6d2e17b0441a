package excerpt

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// trace is a trace of n1 with these events, a millisecond apart.
func trace(events ...string) string {
	var b strings.Builder
	for i, event := range events {
		fmt.Fprintf(&b, `{"seq":%d,"time":%d,"inc":1,"node":"n1#1",%s}`+"\n", i+1, began.UnixNano()+int64(i+1)*1e6, event)
	}
	return b.String()
}

func says(lines []Line) (texts []string) {
	for _, line := range lines {
		texts = append(texts, fmt.Sprintf("%d %s", line.Number, line.Text))
	}
	return texts
}

func TestWhatOperationsMakeIsToldTogetherAndAnElectionInFull(t *testing.T) {
	const hash = `"h":"0000000000000001"`
	text := trace(`"ev":"append","i":7,"t":2,`+hash, `"ev":"append","i":8,"t":2,`+hash, `"ev":"progress","t":2,"peer":"n2#2","match":6,"next":7`, `"ev":"commit","i":7,"role":"leader","t":2`,
		`"ev":"term","t":3`, `"ev":"persist","uptoIdx":8,"uptoTerm":2,"t":3,"vote":"","commit":7`, `"ev":"voteSend","t":3,"to":"n2#2","granted":true`, `"ev":"persist","uptoIdx":9,"uptoTerm":3,"t":3`, `"ev":"novelty"`) + "no event\n"
	want := []string{"1 appends 7–8, term 2; commits 7 as leader, term 2", "5 enters term 3", "6 persisted: term 3, log up to 8", "7 votes for n2 in term 3",
		"8 persisted: term 3, log up to 9", "10 no event"}
	if got := says(Summarize(open(t, text).Around(0, 20_000_000).Lines)); !slices.Equal(got, want) {
		t.Errorf("told is %q\nwant %q", got, want)
	}
}

func TestEntriesOfSeveralTermsAreToldWithoutATerm(t *testing.T) {
	const hash = `"h":"0000000000000001"`
	text := trace(`"ev":"append","i":7,"t":2,`+hash, `"ev":"append","i":8,"t":3,`+hash)
	if got := says(Summarize(open(t, text).Around(0, 20_000_000).Lines)); !slices.Equal(got, []string{"1 appends 7–8"}) {
		t.Errorf("got %q", got)
	}
}

func TestWhatLedToAnEventIsFoundInTheTrace(t *testing.T) {
	const hash = `"h":"0000000000000001"`
	f := open(t, trace(`"ev":"term","t":2`, `"ev":"leader","t":2,"voters":["n1#1","n3#3"]`, `"ev":"append","i":7,"t":2,`+hash, `"ev":"append","i":8,"t":2,`+hash, `"ev":"stepDown","t":3`,
		`"ev":"campaign","t":4`, `"ev":"leader","t":4,"voters":["n1#1","n2#2"]`, `"ev":"commit","i":7,"role":"leader","t":4`))
	for name, c := range map[string]struct {
		seq  uint64
		kind invariants.Kind
		want []string
	}{
		"an election": {7, invariants.Leader, []string{"requests votes in term 4", "becomes leader of term 4, elected by n1 n2"}},
		"an entry":    {8, invariants.Commit, []string{"becomes leader of term 2, elected by n1 n3", "appends 7, term 2", "steps down in term 3", "becomes leader of term 4, elected by n1 n2", "commits 7 as leader, term 4"}},
		"not there":   {99, invariants.Commit, []string{"commits 0 as a member"}},
	} {
		var got []string
		for _, step := range f.Led(invariants.Event{Seq: c.seq, Incarnation: 1, Node: "n1", Kind: c.kind, Time: began.UnixNano() + int64(c.seq)*1e6}) {
			got = append(got, step.Text)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestEveryKindOfEventHasItsWords(t *testing.T) {
	for kind := invariants.Boot; kind <= invariants.PreVoteSend; kind++ {
		if text := Describe(invariants.Event{Kind: kind, Conf: new(invariants.Conf)}); !strings.Contains(text, " ") {
			t.Errorf("%s is told as %q", kind, text)
		}
	}
}

func TestTheEventsOfGroupsAreKeptApart(t *testing.T) {
	const entry = `"ev":"append","t":2,"h":"0000000000000001",`
	f := open(t, trace(`"group":"a","ev":"campaign","t":4`, `"group":"b","ev":"term","t":4`, entry+`"group":"a","i":7`,
		entry+`"group":"b","i":90`, `"group":"a","ev":"leader","t":4,"voters":["n1#1"]`))
	lines := f.Around(0, 20_000_000).Lines
	if got := says(Summarize(lines)); len(got) != 5 || got[2] != "3 group a: appends 7, term 2" {
		t.Errorf("%q", got)
	}
	if got := says(Summarize(OfGroup(lines, "b"))); !slices.Equal(got, []string{"2 group b: enters term 4", "4 group b: appends 90, term 2"}) {
		t.Errorf("%q", got)
	}
	led := f.Led(invariants.Event{Group: "a", Seq: 5, Incarnation: 1, Time: began.UnixNano() + 5e6})
	if len(led) != 2 || led[0].Text != "requests votes in term 4" {
		t.Errorf("%+v", led)
	}
}
