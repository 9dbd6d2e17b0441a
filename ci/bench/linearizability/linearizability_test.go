package main

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/google/go-cmp/cmp"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
)

func TestTrafficHasTheRequestedProperties(t *testing.T) {
	testenv.Slow(t)
	for seed := range uint64(20) {
		for _, m := range []benchmark.Mix{
			{Operations: 5000, Clients: 20, Keys: 1, Crashed: 0.001},
			{Operations: 5000, Clients: 5, Keys: 7, Crashed: 0.02},
			{Operations: 300, Clients: 5, Keys: 1, Unanswered: 20},
			{Operations: 300, Clients: 5, Keys: 1, Unanswered: 20, Wrong: true},
			{Operations: 2000, Clients: 20, Keys: 3, Crashed: 0.01, Wrong: true},
		} {
			m.Seed = seed
			events := allEvents(m)
			if err := histories.Validate(events); err != nil {
				t.Fatalf("%+v: %v", m, err)
			}
			want := checkers.Valid
			if m.Wrong {
				want = checkers.Invalid
			}
			got := checker().Check(context.Background(), &checkers.Run{History: events})
			if got.Verdict != want || checkers.Find[*checkers.LinearizabilityEvidence](got).Operations != m.Operations+m.Unanswered {
				t.Fatalf("%+v: %s, want %s: %s", m, got.Verdict, want, got.Summary)
			}
			unknown := 0
			for _, op := range histories.Operations(events) {
				if op.Type == histories.Info {
					unknown++
				}
			}
			if expected := m.Crashed * float64(m.Operations); float64(unknown-m.Unanswered) > 3*expected || m.Crashed > 0.005 && unknown < int(expected/3) {
				t.Errorf("%+v: %d indeterminate operations", m, unknown)
			}
		}
	}
}

func TestOperationsEqualTheEvents(t *testing.T) {
	for _, wrong := range []bool{false, true} {
		m := benchmark.Mix{Seed: 3, Operations: 200, Clients: 3, Keys: 1, Crashed: 0.01, Wrong: wrong}
		if legal := porcupine.CheckOperations(model(), forPorcupine(registerOps(m))); legal == wrong {
			t.Errorf("wrong is %v, Porcupine says legal is %v", wrong, legal)
		}
	}
}

const etcdLog = `INFO  jepsen.util - 0	:invoke	:read	nil
INFO  jepsen.core - Worker 1 starting
INFO  jepsen.util - 1	:invoke	:write	4
INFO  jepsen.util - 0	:ok	:read	nil
INFO  jepsen.util - 1	:ok	:write	4
INFO  jepsen.util - 2	:invoke	:cas	[4 0]
INFO  jepsen.util - 3	:invoke	:cas	[2 1]
INFO  jepsen.util - 2	:info	:cas	:timed-out
INFO  jepsen.util - 3	:fail	:cas	[2 1]
INFO  jepsen.util - 0	:invoke	:read	nil
INFO  jepsen.util - 1	:invoke	:read	nil
INFO  jepsen.util - 0	:fail	:read	:timed-out
INFO  jepsen.util - 1	:ok	:read	0
`

func TestALogOfEtcdIsRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "etcd_000.log")
	if err := os.WriteFile(path, []byte(etcdLog), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := readEtcd(path)
	if err != nil {
		t.Fatal(err)
	}
	const ms = int64(time.Millisecond)
	want := []registers.Op{
		{Kind: registers.Read, Value: registers.Nothing, Call: 1 * ms, Return: 4 * ms},
		{Kind: registers.Write, Value: 4, Call: 3 * ms, Return: 5 * ms},
		{Kind: registers.Swap, Expected: 4, Value: 0, Call: 6 * ms, Return: registers.Never},
		{Kind: registers.Refused, Expected: 2, Value: 1, Call: 7 * ms, Return: 9 * ms},
		{Kind: registers.Read, Value: 0, Call: 11 * ms, Return: 13 * ms},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if _, err := compareOne(got); err != nil {
		t.Error(err)
	}
}

func TestTheReportFailsIfATargetIsMissed(t *testing.T) {
	b := &bench{}
	b.add(row{what: "one", met: true})
	if !b.report() {
		t.Error("the report fails although all targets were met")
	}
	b.add(row{what: "two"})
	if b.report() {
		t.Error("the report succeeds although a target was missed")
	}
}
