package excerpt

import (
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

func TestADerivedTraceHasNoTermForTheCommitOfAFollower(t *testing.T) {
	for role, want := range map[string]string{
		"follower": "commits 77 as follower", "leader": "commits 77 as leader, term 1",
	} {
		line := Line{Text: `{"seq":1,"inc":1,"node":"n4","ev":"commit","t":1,"i":77,"role":"` + role + `"}`}
		step, _ := stepOf(line)
		alone, summary := DescribeDerived(step.Event), SummarizeDerived([]Line{line})[0].Text
		if alone != want || summary != want {
			t.Errorf("got %q and %q, want %q", alone, summary, want)
		}
	}
}

func TestADerivedTraceSaysNothingAboutTheDisk(t *testing.T) {
	lines := []Line{
		{Text: `{"seq":1,"inc":2,"node":"n1","ev":"boot","t":2,"last":5,"lastTerm":2,"snapIdx":1,"snapTerm":1}`},
		{Text: `{"seq":2,"inc":2,"node":"n1","ev":"votePersist","t":3,"cand":"n2"}`},
		{Text: `{"seq":3,"inc":2,"node":"n1","ev":"append","t":3,"i":6,"h":"00000000000000ab"}`},
		{Text: `{"seq":4,"inc":2,"node":"n1","ev":"persist","t":3,"uptoIdx":6,"uptoTerm":3,"vote":"","commit":5}`},
	}
	for want, summary := range map[string][]Line{
		"starts (start 2), and has kept at least term 2 and its log up to 5 | acts as if it had 6, term 3": SummarizeDerived(lines),
		"starts (start 2): term 2, vote for nobody, log up to 5, snapshot at 1 | persists its vote for n2 in term 3 | " +
			"appends 6, term 3 | persisted: term 3, log up to 6": Summarize(lines),
	} {
		if got := lists.Join(summary, " | ", func(line Line) string { return line.Text }); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
