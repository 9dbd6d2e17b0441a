package coverage

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/reports"
)

// These are the blocks of the program of [coverageAfter], in the order of its profile.
const (
	firstBlockOfStep = iota
	secondBlockOfStep
	blockOfSnapshot
	blockOfUsage
	blocksOfProgram
)

// coverageAfter returns the coverage of a program with 10 statements in 2 packages. Each test is given as the list of
// the blocks that it has run.
func coverageAfter(tests ...[]int) results.Coverage {
	functions := []statements.Function{
		{Package: "m/raft", Name: "Node.step", Blocks: []int{2, 3}},
		{Package: "m/raft", Name: "Node.installSnapshot", File: "node.go", Line: 7, Blocks: []int{1}},
		{Package: "m", Name: "<usage>", Blocks: []int{4}},
	}
	c := New()
	// A test whose simulator has crashed has no profile.
	c.Add(Test{}, 0)
	for _, blocks := range tests {
		ran := make([]byte, blocksOfProgram)
		for _, block := range blocks {
			ran[block] = 1
		}
		c.Add(Test{Code: statements.Profile{Functions: functions, Ran: ran}}, 0)
	}
	return results.Coverage{Code: packagesOf(&c.code)}
}

func TestTheFunctionsThatNoTestRanAreListed(t *testing.T) {
	onlyStep := coverageAfter([]int{firstBlockOfStep}, []int{secondBlockOfStep})
	// These words surround the line about the code in the report. A case includes them to show that nothing more is
	// printed there.
	const wordBefore, wordAfter = "seed 0", "help"
	for name, c := range map[string]struct {
		coverage results.Coverage
		want     string
	}{
		"two tests": {
			onlyStep,
			"50 % of 10 statements in 2 packages ran, and 2 functions never did: raft.Node.installSnapshot, m.<usage>",
		},
		"several workers": {
			Merge([]results.Coverage{{}, onlyStep, coverageAfter([]int{firstBlockOfStep, blockOfUsage}), {}}),
			"90 % of 10 statements in 2 packages ran, and 1 function never did: raft.Node.installSnapshot",
		},
		"everything ran": {
			coverageAfter([]int{firstBlockOfStep, secondBlockOfStep, blockOfSnapshot, blockOfUsage}),
			"100 % of 10 statements in 2 packages ran, and 0 functions never did " + wordAfter,
		},
		"no line without a profile": {coverageAfter(), wordBefore + " " + wordAfter},
	} {
		t.Run(name, func(t *testing.T) {
			var text strings.Builder
			if err := reports.WriteText(&text, &results.Exploration{Coverage: c.coverage}, false); err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(strings.Fields(text.String()), " "); !strings.Contains(got, c.want) {
				t.Errorf("the report is %q, want %q in it", got, c.want)
			}
		})
	}
}

func TestThePageListsTheFunctionsThatNoTestRan(t *testing.T) {
	var page strings.Builder
	onlyStep := coverageAfter([]int{firstBlockOfStep, secondBlockOfStep})
	if err := reports.WriteHTML(&page, &results.Exploration{Coverage: onlyStep}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"node.go:7", "&lt;usage&gt;"} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %q, want each unused function in it", want)
		}
	}
}

func TestCodeForTestsIsLeftOutUnlessItsFileIsUsed(t *testing.T) {
	functions := []statements.Function{
		{Package: "m", Name: "step", File: "node.go", Blocks: []int{1}},
		{Package: "m/mock", Name: "Store.Get", File: "store.go", ForTests: true, Blocks: []int{1}},
		{Package: "m/mock", Name: "Store.Put", File: "store.go", ForTests: true, Blocks: []int{1}},
	}
	// Each function has one block, so Ran has one byte for each function.
	unused := packagesOf(&statements.Profile{Functions: functions, Ran: []byte{1, 0, 0}})
	if len(unused) != 1 || unused[0].Percent() != 100 {
		t.Errorf("with an unused mock: got %+v, want one package that is fully covered", unused)
	}
	used := mergeCode(unused, packagesOf(&statements.Profile{Functions: functions, Ran: []byte{1, 1, 0}}))
	if len(used) != 2 || len(used[1].NeverRan) != 1 {
		t.Errorf("with a mock that the program uses: got %+v, want a second package with one unused function", used)
	}
}
