package harness

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/launch"
)

// Problems are judged by their kind, whatever their text says. Those of earlier releases have only a text.
func TestWhatANodeDidIsNoFailureOfTheHarness(t *testing.T) {
	exit := launch.ExitedAtStart("n1", "exit status 2", "panic", nil)
	stuck := func(r *recording) {
		r.at(2, histories.Event{
			Process: histories.Nemesis, Type: histories.Info, F: "add", Error: "add n3: no leader",
			Fault: &histories.Fault{ID: 1, Name: "add", Phase: histories.Stuck},
		})
	}
	for _, c := range []struct {
		err       error
		kind      rundir.ProblemKind
		node      string
		typedOnly bool
	}{
		{err: exit, kind: rundir.NodeFailed, node: "n1"},
		{err: fmt.Errorf("start: %w", &launch.NodeError{Node: "n2", Err: errors.New("n2 does not serve requests: timeout")}), kind: rundir.NodeFailed, node: "n2"},
		{err: rundir.WithKind(rundir.NemesisFailed, errors.New("heal: add n3: no leader")), kind: rundir.NemesisFailed},
		{err: errors.New("write history.jsonl: no space left on device"), kind: rundir.HarnessFailed},
		{err: errors.New("the container exited unexpectedly"), kind: rundir.HarnessFailed, typedOnly: true},
		{err: &launch.NodeError{Node: "n3", Err: errors.New("reworded")}, kind: rundir.NodeFailed, node: "n3", typedOnly: true},
	} {
		r := rundir.NewActive("", rundir.Facts{Ended: time.Now()}, nil)
		r.AddProblem(blame(c.err))
		all := []rundir.Facts{r.Facts()}
		if !c.typedOnly {
			all = append(all, rundir.Facts{Ended: time.Now(), Problems: r.Facts().Problems})
		}
		for _, facts := range all {
			j := answered(stuck, 7).judgement(t, facts)
			if want := []Problem{{Kind: c.kind, Node: c.node, Text: c.err.Error()}}; j.Status != StatusFailed || !slices.Equal(j.Failures, want) {
				t.Errorf("%s with %+v, want %+v", j.Verdict, j.Failures, want)
			}
			if strings.HasPrefix(j.Headline, "The harness failed") == (c.kind == rundir.NodeFailed) {
				t.Error(j.Headline)
			}
			j = answered(stuck, 8).judgement(t, facts)
			noted := slices.Contains(j.Notes, "the run is incomplete: "+c.err.Error())
			if own := c.kind == rundir.HarnessFailed; j.Status != StatusInvalid || (len(j.Problems) == 1) != own || noted == own {
				t.Errorf("%v in a run that is %s: problems %q, notes %q", c.err, j.Verdict, j.Problems, j.Notes)
			}
		}
	}
}

func TestAClusterWithoutALeaderIsNotBlamedOnANode(t *testing.T) {
	for leaderless, title := range map[bool]string{true: "The nodes answer but elect no leader", false: "A node did not work"} {
		r := rundir.NewActive("", rundir.Facts{Ended: time.Now()}, nil)
		r.AddProblem(blame(&launch.NodeError{Leaderless: leaderless, Err: errors.New("n1 is a candidate in term 9")}))
		j := answered(func(*recording) {}, 7).judgement(t, r.Facts())
		if j.Status != StatusFailed || !strings.HasPrefix(j.Headline, title) || !strings.HasSuffix(j.Headline, "term 9") {
			t.Errorf("%s: %s", j.Verdict, j.Headline)
		}
	}
}
