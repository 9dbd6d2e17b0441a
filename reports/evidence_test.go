package reports

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// quorums is evidence of a user's own type.
type quorums struct {
	Smallest int `json:"smallest"`
}

func (*quorums) Key() string { return "quorums" }

func TestACheckerOfOnesOwnBringsItsEvidenceAndSection(t *testing.T) {
	checkers.RegisterEvidence[quorums]()
	RegisterSection(func(q *quorums) Section {
		return Section{Heading: "Quorums", Tables: []checkers.Table{{Text: "The smallest quorum has " + plural(q.Smallest, "node") + "."}}, Undecided: []string{"quorums of 7 nodes"}}
	})
	r := validRun(100)
	for _, own := range []checkers.Evidence{
		&quorums{Smallest: 3}, &checkers.Table{Title: "Slow operations", Columns: []string{"operation", "latency"}, Rows: [][]string{{"read <1>", "2 s"}, {"more cells", "3 s", "than columns"}}},
	} {
		r.Results = append(r.Results, checkers.Result{Checker: "own", Verdict: checkers.Valid, Evidence: own})
	}
	recorded, err := json.Marshal(r.Results)
	if err != nil {
		t.Fatal(err)
	}
	r.Results = nil
	if err := json.Unmarshal(recorded, &r.Results); err != nil {
		t.Fatal(err)
	}
	page := written(t, WriteHTML, r)
	wants(t, page, "<h2>Quorums</h2>", "The smallest quorum has 3 nodes.", "<strong>own</strong>: quorums of 7 nodes", "<summary>Slow operations</summary>", `<th scope="row">read &lt;1&gt;</th><td class="n">2 s</td>`)
	r.Results[len(r.Results)-1].Verdict = checkers.Invalid
	if _, why, found := strings.Cut(written(t, WriteHTML, r), "<h2>Why: own</h2>"); !found || !strings.Contains(why, "<h3>Slow operations</h3>") {
		t.Error("the table of an invalid result does not explain it")
	}
}

func TestTheSilenceOfAQuorumIsShown(t *testing.T) {
	silence := checkers.Silence{
		Quorum: []string{"n1", "n2"}, Since: 2 * time.Second, From: 3 * time.Second, To: 20 * time.Second, Failed: 40,
		Situation:  &checkers.Situation{Faults: []string{"partition n3 | n1 n2"}},
		Operations: []histories.Operation{{F: "write", Key: "k1", Node: "n2", Call: 14 * time.Second, Error: "timeout"}},
	}
	section := servingSection(&checkers.ServingEvidence{Bound: 10 * time.Second, Silent: []checkers.Silence{silence}})
	if len(section.Tables) != 1 {
		t.Fatalf("%+v", section)
	}
	table := section.Tables[0]
	wants(t, table.Title+table.Text+strings.Join(table.Rows[0], " "), "n1 n2 did not serve from", "partition n3 | n1 n2",
		"40 operations did not succeed", "n2 write k1", "timeout")
}

func TestEvidenceOfAnUnknownTypeIsIgnored(t *testing.T) {
	var result checkers.Result
	if err := json.Unmarshal([]byte(`{"checker":"own","verdict":"valid","summary":"","took":0,"unheard":{"of":1}}`), &result); err != nil || result.Evidence != nil {
		t.Errorf("%+v, %v", result, err)
	}
	if section := sectionOf(nil); len(section.Tables) > 0 {
		t.Errorf("%+v", section)
	}
}
