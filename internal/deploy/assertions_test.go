package deploy

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/clusters/local"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestTheAssertionsOfANodeAreCollectedAndJudged(t *testing.T) {
	cluster, err := local.New(local.Options{Run: "x", Dir: t.TempDir(), Nodes: 2})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cluster.Close(t.Context()) }()
	d := deployed(t, Plan{}, cluster, new(logging))
	dir := d.record.Dir
	nodes := cluster.Nodes()
	if err := d.collect(t.Context()); err != nil {
		t.Fatal(err)
	}
	assertionCheckers := func() []checkers.Checker {
		all := verdict.Checkers(&rundir.Run{Assertions: rundir.AssertionFiles(dir, nodes)}, verdict.Options{})
		return slices.DeleteFunc(all, func(c checkers.Checker) bool { _, ok := c.(*processes.Assertions); return !ok })
	}
	if len(assertionCheckers()) != 0 {
		t.Error("a system without assertions has a line in the report")
	}
	const violation = `{"antithesis_assert":{"hit":true,"assert_type":"always","condition":false,"message":"one leader"}}`
	for _, suffix := range []string{".1", ""} { // as after a restart
		node := exec.CommandContext(t.Context(), "/bin/sh", "-c", `echo "$0" > "$`+rundir.AssertionsVariable+`"`+suffix, violation)
		node.Env = d.Process("n2").Env
		if output, err := node.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
	}
	if err := d.collect(t.Context()); err != nil {
		t.Fatal(err)
	}
	files := rundir.AssertionFiles(dir, nodes)
	if len(files) != 1 || len(files["n2"]) != 2 {
		t.Fatalf("collected: %v", files)
	}
	results := judging.JudgeAll(t.Context(), &checkers.Run{Assertions: files}, assertionCheckers())
	if len(results) != 1 || results[0].Verdict != checkers.Invalid {
		t.Errorf("%+v", results)
	}
}

// logging is a system that only has logs.
type logging struct{ silent }

func (logging) Process(c clusters.Cluster, node string) clusters.Process {
	return clusters.Process{Name: "db", Log: c.Host(node).Dir() + "/db.log"}
}

func TestTheUserCanCollectAssertionsElsewhere(t *testing.T) {
	const elsewhere = rundir.AssertionsVariable + "=/elsewhere"
	d := deployed(t, Plan{NodeEnv: []string{elsewhere}}, nil, nil)
	if env := d.prepare(clusters.Process{Log: "/host/db.log"}).Env; env[len(env)-1] != elsewhere {
		t.Errorf("%q: the last value counts", env)
	}
}
