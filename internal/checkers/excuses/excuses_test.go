package excuses

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

var updateDocs = flag.Bool("update", false, "write the table of excuses to docs/verdicts.md")

func TestTheDocsHaveTheTableOfExcuses(t *testing.T) {
	const path, begin, end = "../../../docs/verdicts.md", "<!-- begin excuses -->\n", "<!-- end excuses -->"
	rows := "| excuse | applies if | ground | counts as |\n|---|---|---|---|\n"
	for _, r := range table {
		what := r.what
		if remedy := r.excuse.Remedy(); remedy != "" {
			what += " To decide it, " + remedy + "."
		}
		rows += fmt.Sprintf("| `%s` | %s | %s | `%s` |\n", r.excuse.Name(), what, r.excuse.Ground(), r.verdict())
	}
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, _, _ := strings.Cut(string(page), begin)
	_, after, _ := strings.Cut(string(page), end)
	want := before + begin + rows + end + after
	if *updateDocs {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Error("docs/verdicts.md is outdated: go test ./internal/checkers/excuses -run TableOfExcuses -update")
	}
}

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
