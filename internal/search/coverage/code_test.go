package coverage

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/reports"
)

func TestTheFunctionsThatNoTestRanAreListed(t *testing.T) {
	functions := []statements.Function{
		{Package: "m/raft", Name: "Node.step", Blocks: []int{2, 3}},
		{Package: "m/raft", Name: "Node.installSnapshot", File: "node.go", Line: 7, Blocks: []int{1}},
		{Package: "m", Name: "<usage>", Blocks: []int{4}},
	}
	searched := func(tests ...[]byte) reports.Coverage {
		c := New()
		// A test whose simulator has crashed has no profile.
		c.Add(Test{}, 0)
		for _, ran := range tests {
			c.Add(Test{Code: statements.Profile{Functions: functions, Ran: ran}}, 0)
		}
		return reports.Coverage{Code: packagesOf(&c.code)}
	}
	one := searched([]byte{1, 0, 0, 0}, []byte{0, 1, 0, 0})
	for _, c := range []struct {
		coverage reports.Coverage
		want     string
	}{
		{one, "50 % of 10 statements in 2 packages ran, and 2 functions never did: raft.Node.installSnapshot, m.<usage>"},
		{Merge([]reports.Coverage{{}, one, searched([]byte{1, 0, 0, 1}), {}}), "90 % of 10 statements in 2 packages ran, " +
			"and 1 function never did: raft.Node.installSnapshot"},
		{searched([]byte{1, 1, 1, 1}), "100 % of 10 statements in 2 packages ran, and 0 functions never did seed"},
		{searched(), "judging seed"},
	} {
		var text strings.Builder
		if err := (&reports.Exploration{Coverage: c.coverage}).WriteText(&text, false); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(strings.Fields(text.String()), " "); !strings.Contains(got, c.want) {
			t.Errorf("the report is %q, want %q in it", got, c.want)
		}
	}
	var page strings.Builder
	if err := (&reports.Exploration{Coverage: one}).WriteHTML(&page); err != nil {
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
