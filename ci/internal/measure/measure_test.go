package measure

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestEachResultIsComparedWithItsExpectation(t *testing.T) {
	const bug, hard, correct = results.ExpectInvalid, results.ExpectEither, results.ExpectValid
	invalid := &results.Exploration{Status: int(harness.StatusInvalid), Failures: []results.Failure{{Checker: "logs"}}}
	valid, unknown := new(results.Exploration), &results.Exploration{Status: int(harness.StatusUnknown)}
	unrelated := &results.Exploration{Status: int(harness.StatusInvalid)}
	for _, c := range []struct {
		expect results.Expected
		found  *results.Exploration
		want   string
	}{
		{bug, invalid, "found"}, {bug, valid, "MISSED"}, {bug, unknown, "UNDECIDED"}, {bug, unrelated, "MISSED"},
		{hard, invalid, "found"}, {hard, valid, "not found"}, {hard, unrelated, "unrelated"},
		{correct, invalid, "ACCUSED"}, {correct, valid, "valid"}, {correct, unknown, "UNDECIDED"},
	} {
		var out bytes.Buffer
		run := func(context.Context) (*results.Exploration, error) { return c.found, nil }
		status, err := Run(t.Context(), []Search{{Expect: c.expect, Run: run}}, &out, true)
		var got Row
		if err != nil || json.Unmarshal(out.Bytes(), &got) != nil {
			t.Fatalf("%v: %s", err, &out)
		}
		isExpected := c.want == strings.ToLower(c.want)
		if got.Result != c.want || got.IsExpected != isExpected || (status == harness.StatusValid) != isExpected {
			t.Errorf("got %+v and the status %s, want %s", got, status, c.want)
		}
	}
}
