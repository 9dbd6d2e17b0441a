package excuses

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestEveryClassOfFindingAgainstEveryExcuse(t *testing.T) {
	cases := ExcusingCases()
	for _, rule := range table {
		if !slices.ContainsFunc(cases, func(c ExcusingCase) bool { return c.Rule == rule.excuse.Name() }) {
			t.Errorf("the excuse %s has no case", rule.excuse.Name())
		}
	}
	for i, c := range cases {
		run := checktest.RunWith(c.Damage, c.Events...)
		if c.Setup != nil {
			c.Setup(run)
		}
		for class, want := range map[checkers.Class]string{checkers.ClassSafety: c.OfSafety, checkers.ClassLiveness: c.OfLiveness, checkers.ClassCrash: c.OfCrash} {
			got := lists.Join([]string{"n1", "n2"}, " ", func(node string) string {
				return lists.Join([]float64{5, 15, 25}, "", func(at float64) string {
					f := checkers.Finding{Class: class, Nodes: []string{node}, From: checktest.Second(at), To: checktest.Second(at), Kind: "any", Assumes: c.Assumes, Stop: &c.Crash, Demand: c.Demand}
					result := ApplyExcuses(run, checkers.Result{Verdict: checkers.Invalid}.WithFindings(f))
					switch f = result.Findings()[0]; {
					case result.EffectiveVerdict() != checkers.VerdictOf(f):
						return string(result.EffectiveVerdict())
					case f.Excuse == nil:
						return "-"
					}
					return strings.Replace(f.Excuse.Rule, c.Rule, "x", 1)
				})
			})
			if want = cmp.Or(want, "--- ---"); got != want {
				t.Errorf("case %d, %s, for %s: %s, want %s", i, c.Rule, class, got, want)
			}
		}
	}
}
