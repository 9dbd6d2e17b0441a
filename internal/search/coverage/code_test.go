package coverage

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/reports"
)

// coverageAfter returns the coverage of a program with four blocks, which have 2, 3, 1 and 4 statements. Each test has
// one byte for each block, which is 1 if the block has run.
func coverageAfter(tests ...[]byte) reports.Coverage {
	functions := []statements.Function{
		{Package: "m/raft", Name: "Node.step", Blocks: []int{2, 3}},
		{Package: "m/raft", Name: "Node.installSnapshot", File: "node.go", Line: 7, Blocks: []int{1}},
		{Package: "m", Name: "<usage>", Blocks: []int{4}},
	}
	c := New()
	// A test whose simulator has crashed has no profile.
	c.Add(Test{}, 0)
	for _, ran := range tests {
		c.Add(Test{Code: statements.Profile{Functions: functions, Ran: ran}}, 0)
	}
	return reports.Coverage{Code: packagesOf(&c.code)}
}

func TestTheFunctionsThatNoTestRanAreListed(t *testing.T) {
	onlyStep := coverageAfter([]byte{1, 0, 0, 0}, []byte{0, 1, 0, 0})
	// The line about the seed follows that about the code, so "seed" shows that nothing else is printed between them.
	for name, c := range map[string]struct {
		coverage reports.Coverage
		want     string
	}{
		"two tests": {
			onlyStep,
			"50 % of 10 statements in 2 packages ran, and 2 functions never did: raft.Node.installSnapshot, m.<usage>",
		},
		"several workers": {
			Merge([]reports.Coverage{{}, onlyStep, coverageAfter([]byte{1, 0, 0, 1}), {}}),
			"90 % of 10 statements in 2 packages ran, and 1 function never did: raft.Node.installSnapshot",
		},
		"everything ran": {
			coverageAfter([]byte{1, 1, 1, 1}),
			"100 % of 10 statements in 2 packages ran, and 0 functions never did seed",
		},
		// Without a profile there is no line about the code, so "seed" follows "judging" in the line before.
		"no profile": {coverageAfter(), "judging seed"},
	} {
		t.Run(name, func(t *testing.T) {
			var text strings.Builder
			if err := (&reports.Exploration{Coverage: c.coverage}).WriteText(&text, false); err != nil {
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
	if err := (&reports.Exploration{Coverage: coverageAfter([]byte{1, 1, 0, 0})}).WriteHTML(&page); err != nil {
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
	unused := packagesOf(&statements.Profile{Functions: functions, Ran: []byte{1, 0, 0}})
	if len(unused) != 1 || unused[0].Percent() != 100 {
		t.Errorf("with an unused mock: got %+v, want one package that is fully covered", unused)
	}
	used := mergeCode(unused, packagesOf(&statements.Profile{Functions: functions, Ran: []byte{1, 1, 0}}))
	if len(used) != 2 || len(used[1].NeverRan) != 1 {
		t.Errorf("with a mock that the program uses: got %+v, want a second package with one unused function", used)
	}
}
