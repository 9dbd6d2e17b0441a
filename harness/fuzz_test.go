package harness

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// A run is repeated from its saved plan, so saving must not change a plan.
func FuzzPlan(f *testing.F) {
	dir := Directory(f.TempDir())
	seed := DefaultPlan()
	if err := SavePlan(&seed, dir.Plan()); err != nil {
		f.Fatal(err)
	}
	saved, err := os.ReadFile(dir.Plan())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(saved)
	f.Add([]byte("name: 'a: b'\nrate: 1e3\nnemesis: [kill, pause]\ncheck-memory: 1536MiB\ntime-limit: 1m30s\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if err := os.WriteFile(dir.Plan(), data, 0o600); err != nil {
			t.Fatal(err)
		}
		plan, err := rundir.LoadPlan(dir.Plan())
		if err != nil {
			return
		}
		if err := SavePlan(&plan, dir.Plan()); err != nil {
			t.Fatal(err)
		}
		// Their texts are compared, because an empty list is the same as none.
		if again, err := rundir.LoadPlan(dir.Plan()); err != nil || fmt.Sprintf("%+v", again) != fmt.Sprintf("%+v", plan) {
			t.Errorf("the plan\n%+v\nis saved as\n%+v\n%v", plan, again, err)
		}
	})
}

// The facts in run.json are saved several times during a run, and must not change by that.
func FuzzFacts(f *testing.F) {
	f.Add([]byte(`{"id":"a","started":"2026-01-02T03:04:05Z","nodes":["n1"],"problems":["n1 exited unexpectedly"],` +
		`"environment":{"processors":2,"memory":"8GiB"},"planned":1,"alarm":{"why":"a stale read"}}`))
	dir := Directory(f.TempDir())
	f.Fuzz(func(t *testing.T, data []byte) {
		if err := os.WriteFile(dir.Facts(), data, 0o600); err != nil {
			t.Fatal(err)
		}
		facts, err := rundir.LoadFacts(dir)
		if err != nil {
			return
		}
		want, err := json.Marshal(facts)
		if err != nil {
			return // package time reads some time zones that it does not write
		}
		if err := facts.Save(dir); err != nil {
			t.Fatal(err)
		}
		again, err := rundir.LoadFacts(dir)
		if got, _ := json.Marshal(again); err != nil || string(got) != string(want) {
			t.Errorf("the facts\n%s\nare saved as\n%s\n%v", want, got, err)
		}
	})
}
