package generators_test

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/generators"
	"github.com/capsize-raft/capsize/workloads/register"
)

func TestIdleClientsPauseForAPartOfTheTime(t *testing.T) {
	workload, err := register.New(register.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for longest, want := range map[time.Duration][2]int{0: {0, 0}, time.Second: {250, 420}} {
		generator, paused := generators.Idle(1, longest, workload.NewGenerator(1, 1)), 0
		for i := range 1000 {
			now := time.Duration(i) * 100 * time.Millisecond
			if until, pauses := generator.Next(workloads.Moment{Now: now}).Until(); pauses {
				if paused++; until <= now || until > now+longest {
					t.Fatalf("at %s the clients pause until %s", now, until)
				}
			}
		}
		if paused < want[0] || paused > want[1] {
			t.Errorf("with pauses of %s the clients are idle %d times of 1000", longest, paused)
		}
	}
}

func TestZipfianKeysPreferTheFirstOnes(t *testing.T) {
	for zipfian, want := range map[bool][2]int{false: {70, 130}, true: {290, 390}} {
		workload, err := register.New(register.Options{Keys: 10, OpsPerKey: 1000, Zipfian: zipfian})
		if err != nil {
			t.Fatal(err)
		}
		generator, first := workload.NewGenerator(1, 1), 0
		for range 1000 {
			if op, _ := generator.Next(workloads.Moment{}).Op(); op.Key == "k1" {
				first++
			}
		}
		if first < want[0] || first > want[1] {
			t.Errorf("zipfian %t: %d of 1000 operations use the first key", zipfian, first)
		}
	}
}
