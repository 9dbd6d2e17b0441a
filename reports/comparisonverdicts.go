package reports

import (
	"cmp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// verdictsWorstFirst has the order of the exit statuses.
var verdictsWorstFirst = []string{
	string(checkers.Invalid), harnessFailed, string(checkers.Unknown), string(checkers.Valid),
}

func worseFirst(a, b string) int {
	return cmp.Compare(slices.Index(verdictsWorstFirst, a), slices.Index(verdictsWorstFirst, b))
}

// worstOf returns the worst of some verdicts. Without any, nothing is known.
func worstOf(verdicts []string) string {
	if len(verdicts) == 0 {
		return string(checkers.Unknown)
	}
	return slices.MinFunc(verdicts, worseFirst)
}

// verdict returns the worst verdict among the runs and the rules of the system.
func (c Compared) verdict() string {
	verdicts := lists.Map(c.Runs, func(run ComparedRun) string { return run.Verdict })
	if c.Checklist != nil {
		verdicts = append(verdicts, c.Checklist.Verdict)
	}
	return worstOf(verdicts)
}

func (c Compared) columnName() string { return cmp.Or(c.Name, c.System) }

// Verdict returns the worst verdict of all systems, which the exit status has too.
func (v comparisonView) Verdict() string { return worstOf(lists.Map(v.Systems, Compared.verdict)) }

// Headline gives each system its verdict, the worst first.
func (v comparisonView) Headline() string {
	var clauses []string
	for _, verdict := range verdictsWorstFirst {
		systems := lists.Filter(v.Systems, func(s Compared) bool { return s.verdict() == verdict })
		names := lists.And(lists.Map(systems, Compared.columnName))
		switch {
		case len(systems) == 0:
		case verdict == harnessFailed:
			clauses = append(clauses, "the harness failed for "+names)
		case verdict == string(checkers.Unknown):
			clauses = append(clauses, "the result for "+names+" is unknown")
		case len(systems) == 1:
			clauses = append(clauses, names+" is "+verdict)
		default:
			clauses = append(clauses, names+" are "+verdict)
		}
	}
	return "In these tests, " + strings.Join(clauses, "; ") + "."
}
