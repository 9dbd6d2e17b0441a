package aside

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
)

func historyOf(events ...histories.Event) []histories.Event {
	return lists.Map(events, func(e histories.Event) histories.Event {
		e.Process = histories.Observer
		return e
	})
}

func TestOnlyAGuessKeepsARunFromBeingValid(t *testing.T) {
	for _, test := range []struct {
		observation Observation
		want        checkers.Verdict
	}{
		{Observe(grounds.ByFact("a"), "it vanished", ""), checkers.Valid},
		{Observe(grounds.ByStatement("a"), "it vanished", ""), checkers.Valid},
		{Observe(grounds.ByControl("a"), "it vanished", ""), checkers.Valid},
		{Observe(grounds.ByGuess("a", "add a line"), "it vanished", ""), checkers.Unknown},
		{Observation{Ground: "of a newer build", Remedy: "add a line"}, checkers.Unknown},
	} {
		result := Checker(In(historyOf(test.observation.Event()))).Check(t.Context(), nil)
		if result.Verdict != test.want || strings.Contains(result.Summary, "add a line") != (test.want == checkers.Unknown) {
			t.Errorf("%+v: %s %q", test.observation, result.Verdict, result.Summary)
		}
	}
}

func TestAGuessRestsOnItsControlOnlyIfThatHasShownTheSame(t *testing.T) {
	guess := func(subject, question string) Observation {
		o := Observe(grounds.ByGuess("a", "add a line"), subject, "")
		o.Question = question
		return o
	}
	repeated, asked := guess("x differs", SameRun), guess("it vanished", "how soon?")
	for name, test := range map[string]struct {
		observation Observation
		control     histories.Event
		want        grounds.Ground
	}{
		"the same observation": {repeated, repeated.Event(), grounds.Control},
		"another observation":  {repeated, guess("y differs", SameRun).Event(), grounds.Guess},
		"shown":                {asked, Answer{Observation: asked.ID(), Result: Shown}.Event(), grounds.Control},
		"absent":               {asked, Answer{Observation: asked.ID(), Result: Absent}.Event(), grounds.Guess},
		"another question":     {asked, Answer{Observation: repeated.ID(), Result: Shown}.Event(), grounds.Guess},
		"only asked again":     {asked, asked.Event(), grounds.Guess},
	} {
		answers := AnswersIn(historyOf(test.control), []Observation{test.observation})
		if got := test.observation.With(AnswerFor(test.observation.ID(), answers)); got.Ground != test.want {
			t.Errorf("%s: the ground is %s", name, got.Ground)
		}
	}
}

func TestTheVerdictLinePrefersWhatAControlHasSetAside(t *testing.T) {
	all := []Observation{
		Observe(grounds.ByStatement("a").Unless("add a line"), "a read lags", ""),
		Observe(grounds.ByControl("b"), "values vanish", ""),
	}
	const want = "set aside: values vanish, also without faults (and 1 more)"
	if got := Describe(lists.Map(all, Observation.Summary)); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzAnObservationSurvivesItsEvent(f *testing.F) {
	f.Add("subject", "detail", "question")
	f.Fuzz(func(t *testing.T, subject, detail, question string) {
		o := Observe(grounds.ByGuess("a", "add a line"), subject, detail)
		o.Question = question
		if got := In(historyOf(o.Event(), o.Event())); !histories.WordsLost() && (len(got) != 1 || got[0] != o) {
			t.Errorf("got %+v, want %+v", got, o)
		}
	})
}
