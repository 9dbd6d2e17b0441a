package lint

import (
	"bytes"
	"encoding/csv"
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/ci/internal/mutants"
)

var update = flag.Bool("update", false, "write the generated files anew")

// TestTheTableListsEveryMutant compares mutants.csv with the headers of the patches, from which it is generated.
func TestTheTableListsEveryMutant(t *testing.T) {
	const path = "../mutants/mutants.csv"
	corpus, err := mutants.Load("../mutants", nil)
	if err != nil {
		t.Fatal(err)
	}
	rows := [][]string{{"name", "kind", "layer", "visible to", "caught by", "description"}}
	for _, m := range corpus {
		row := []string{m.Name, "mutant", m.Layer, m.Visible, strings.Join(m.CaughtBy, " "), m.Breaks}
		if m.Correct != "" {
			row = []string{m.Name, "correct variant", m.Layer, "", "", m.Correct}
		}
		rows = append(rows, row)
	}
	var want bytes.Buffer
	if err := csv.NewWriter(&want).WriteAll(rows); err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile(path, want.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want.Bytes()) {
		t.Error("ci/mutants/mutants.csv is out of date: run go test ./ci/lint -run EveryMutant -update")
	}
}
