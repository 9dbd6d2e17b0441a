package cli

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/plankey"
)

// otherValue returns a value for the flag of a key that differs from the default.
func otherValue(key *plankey.Key, usual reflect.Value) string {
	switch usual := usual.Interface().(type) {
	case bool:
		return fmt.Sprint(!usual)
	case *bool:
		return "true"
	case time.Duration:
		return "7m"
	case harness.Bytes:
		return "7KiB"
	case int, uint64, float64:
		return "7"
	}
	if key == plankey.Known {
		return "shipped"
	}
	return "other"
}

// hasEffectUnseen reports whether a flag that the help omits may still have an effect. Doctor says whether a run with
// its flags would work, and simulate decides which flags apply only when it knows the system.
func hasEffectUnseen(command string, key *plankey.Key) bool {
	return command == "doctor" || command == "simulate" || command == "conform" && key == plankey.Nemesis ||
		slices.Contains([]string{"workloads", "compare"}, command) && key.Group == plankey.SystemGroup
}

func TestEachFlagOfARunArrivesInThePlanOfACommandOrIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	commands := func() []*cobra.Command { return newRoot(new(harness.Status)).Commands() }
	arrived, refused := 0, 0
	for i, listed := range commands() {
		name := listed.Name()
		if listed.Flag("config") == nil || name == "nightly" { // A night passes its flags to checker explore.
			continue
		}
		for key, usual := range plankey.Values(new(harness.DefaultPlan())) {
			cmd := commands()[i]
			flag := "--" + key.Name + "=" + otherValue(key, usual)
			if err := cmd.ParseFlags([]string{flag}); err != nil {
				refused++
				if !cmd.Flag(key.Name).Hidden || !strings.Contains(err.Error(), `--`+key.Name+`" flag: the flag has no effect`) {
					t.Errorf("%s %s: %v", name, flag, err)
				}
				continue
			}
			if cmd.Flag(key.Name).Hidden && !hasEffectUnseen(name, key) {
				t.Errorf("%s accepts %s, which its help omits", name, flag)
			}
			plan, _, err := configure(cmd)
			got := maps.Collect(plankey.Values(&plan))[key]
			if err != nil || !plan.Given()[key] || reflect.DeepEqual(got.Interface(), usual.Interface()) {
				t.Errorf("%s %s gives the value %v: %v", name, flag, got, err)
			}
			arrived++
		}
	}
	if arrived < 5*len(plankey.All) || refused < len(plankey.All) {
		t.Errorf("only %d flags have arrived, and %d were refused", arrived, refused)
	}
}
