package verdict

import (
	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// SetTitle gives a concluded judgement its title and its kind.
func SetTitle(j *rundir.Judgement, run *checkers.Run) {
	if j.Status != rundir.StatusFailed {
		j.Title, j.Kind = reports.TitleOf(&reports.Run{
			Verdict: j.Verdict, Results: j.Results, Started: run.Started, Nodes: run.Nodes, History: run.History,
			Faults: run.Faults,
		})
		return
	}
	problem := j.Failures[0]
	j.Title, j.Kind = "The harness failed, so there is no verdict on the system", "failed-"+string(problem.Kind)
	switch problem.Kind {
	case rundir.NodeFailed:
		j.Title = "A node did not work, so the system could not be tested"
	case rundir.HostLost:
		j.Title = "The harness lost a host, so there is no verdict on the system"
	}
}
