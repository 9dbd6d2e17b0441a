package cli

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
)

// conformPlan returns the plan for some flags of conform, and what the command has said about it.
func conformPlan(t *testing.T, flags string) (plan harness.Plan, said string, err error) {
	t.Helper()
	var out strings.Builder
	cmd := newConform(new(harness.Status))
	cmd.SetErr(&out)
	if err := cmd.ParseFlags(strings.Fields(flags)); err != nil {
		t.Fatal(err)
	}
	plan, err = resolveConform(cmd)
	return plan, out.String(), err
}

func TestConformRefusesTheFaultsAndTheLoadOfARun(t *testing.T) {
	for _, flag := range []string{"--rate=5", "--deletes", "--nemesis=kill", "--link-delay=1ms", "--cluster=virtual"} {
		root := newRoot(new(harness.Status))
		root.SetArgs([]string{"conform", flag})
		name, _, _ := strings.Cut(flag, "=")
		if err := root.Execute(); !errors.As(err, new(*harness.UsageError)) || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", flag, err)
		}
	}
}

func TestTheFlagsOfConformReachItsPlan(t *testing.T) {
	for _, flags := range []string{"--nodes 1", "--nodes 1 --nemesis none"} {
		plan, said, err := conformPlan(t, flags+" --runs results --keys 2 --recovery-limit 3s")
		if err != nil || said != "" {
			t.Fatalf("%s: %q, %v", flags, said, err)
		}
		if plan.Nodes != 1 || plan.Runs != "results" || plan.Keys != 2 || plan.RecoveryLimit != 3*time.Second {
			t.Errorf("%s: %+v", flags, plan)
		}
	}
}

func TestConformAcceptsTheConfigurationOfOtherCommands(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("CAPSIZE_TIME_LIMIT", "7s")
	if err := os.WriteFile("capsize.yaml", []byte("cluster: virtual\nrate: 5\nnemesis: [kill]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	plan, said, err := conformPlan(t, "")
	if err != nil {
		t.Fatal(err)
	}
	if plan.Cluster != "local" || !plan.Faultless() || !strings.Contains(said, "the cluster local instead of virtual") {
		t.Errorf("conform says %q, and has the plan %+v", said, plan)
	}
}
