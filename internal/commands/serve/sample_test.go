package serve

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// sampleRuns makes a directory with so many runs: 25 tests, night after night. Some are steady, some are flaky,
// one broke and stays broken, one recovers slower since a week.
func sampleRuns(t testing.TB, root string, runs int) {
	t.Helper()
	random := rand.New(rand.NewPCG(1, 2))
	systems := []string{"raftnode", "etcd", "hashicorp-raft", "dragonboat", "nats"}
	workloads := []string{"register", "queue", "list-append", "lock", "set"}
	nights := (runs + 24) / 25
	first := time.Date(2026, 12, 17, 1, 0, 0, 0, time.UTC).AddDate(0, 0, -nights+1)
	for i := range runs {
		night, which := i/25, i%25
		started := first.AddDate(0, 0, night).Add(time.Duration(which) * 3 * time.Minute)
		d := rundir.Digest{
			ID: fmt.Sprintf("1217-%06d-8e7b7e", i), Started: started, Ended: started.Add(92*time.Second + time.Duration(random.IntN(9e9))),
			System: systems[which%5], Cluster: "local", Nodes: 5, Workload: workloads[which/5], Nemesis: []string{"partition", "pause", "kill"},
			Seed: uint64(random.Uint32()), Capsize: "78f329ab89c2", Verdict: "valid", OK: 7000 + random.IntN(1000),
			Faults: map[string]int{"kill": 1 + random.IntN(3), "partition": 2},
		}
		d.Name = d.System + "-" + d.Workload
		d.Headline = fmt.Sprintf("No violation found: %d operations on 73 keys are linearizable.", d.OK+800)
		switch {
		case which == 7 && night > nights*3/4, which%6 == 2 && random.IntN(8) == 0:
			d.Verdict, d.By, d.OK = "invalid", []string{"linearizability"}, 900
			d.Headline = "key k17: read at 12.41 s by process 8 on n3 returned 45, but 52 had been written and acknowledged before it began."
		case random.IntN(40) == 0:
			d.Verdict, d.By, d.Headline = "unknown", []string{"faults"}, "1 of 3 planned faults did not land: pause of n3: no such process."
		case random.IntN(90) == 0:
			d.Verdict, d.Headline = "harness failed", "The harness failed, so there is no verdict on the system: start n3: address already in use"
		}
		recovery := time.Duration(400+random.IntN(300)) * time.Millisecond
		if which == 3 && night > nights*4/5 {
			recovery *= 4
		}
		d.Served, d.PerSec, d.P50, d.P99 = 0.9, 500+100*random.Float64(), 7*time.Millisecond, time.Duration(40+random.IntN(12))*time.Millisecond
		d.LeaderLoss = rundir.Recoveries{Times: []time.Duration{recovery * 2 / 3, recovery, recovery * 5 / 4}, Median: recovery, Most: recovery * 5 / 4}
		writeRun(t, root, d)
	}
}

// writeRun makes the directory of a run and returns its path below the root.
func writeRun(t testing.TB, root string, d rundir.Digest) string {
	t.Helper()
	path := d.Name + "/" + d.Started.UTC().Format("20060102T150405Z")
	dir := harness.Directory(filepath.Join(root, filepath.FromSlash(path)))
	data, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	write(t, dir.Digest(), string(data))
	write(t, dir.Report(), "<!doctype html><title>report</title><h1>The report of "+d.ID+"</h1>")
	write(t, dir.Schedule(), fmt.Sprintf("seed: %d\n", d.Seed))
	write(t, dir.Plan(), fmt.Sprintf("name: %q\nseed: %d\nworkload: %q\n%s", d.Name, d.Seed, d.Workload, strings.Repeat("# a comment\n", 40)))
	return path
}

func write(t testing.TB, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
