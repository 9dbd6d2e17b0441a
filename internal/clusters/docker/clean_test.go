package docker

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/clusters/remains"
)

func TestCleanRemovesADeadRunAndLeavesALiveOneAndForeignOnes(t *testing.T) {
	engine := needEngine(t)
	c := start(t, 1)
	live := c.options.Run
	dead, elsewhere, lookalike := newRun(), newRun(), newRun()
	labels := func(run, checker string) []string {
		return []string{"--label", "capsize=true", "--label", "capsize.run=" + run, "--label", "capsize.checker=" + checker}
	}
	create := func(run string, labels []string) {
		docker(t, slices.Concat([]string{"network", "create", "--internal"}, labels, []string{"capsize-" + run})...)
		t.Cleanup(func() { _ = exec.Command("docker", "network", "rm", "capsize-"+run).Run() }) // gone already where Clean works
		docker(t, slices.Concat([]string{"run", "-d", "--network", "capsize-" + run, "--name", "capsize-" + run + "-n1"}, labels, []string{nodeImage, "sleep", "1000"})...)
		t.Cleanup(func() { _ = exec.Command("docker", "rm", "-f", "capsize-"+run+"-n1").Run() })
	}
	create(dead, labels(dead, remains.Owner()+"0")) // an earlier process with the same ID
	create(elsewhere, labels(elsewhere, "elsewhere/1/1"))
	create(lookalike, nil) // in name only

	left, err := Remains(t.Context())
	isOfOthers := func(name string) bool { return strings.Contains(name, live) || strings.Contains(name, elsewhere) }
	if err != nil || !slices.Contains(left, "capsize-"+dead+"-n1") || slices.ContainsFunc(left, isOfOthers) {
		t.Errorf("the remains are %v (%v)", left, err)
	}
	removed, err := Clean(t.Context(), CleanOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"capsize-" + dead, "capsize-" + dead + "-n1"} {
		if !slices.Contains(removed, name) {
			t.Errorf("it removed %v, not %s", removed, name)
		}
	}
	if left := leftovers(t, engine, dead); len(left) > 0 {
		t.Errorf("of the dead run %v is left", left)
	}
	for _, run := range []string{live, elsewhere, lookalike} {
		if slices.ContainsFunc(removed, func(name string) bool { return strings.Contains(name, run) }) {
			t.Errorf("it removed %v, where %s was not to be touched", removed, run)
		}
		docker(t, "inspect", "capsize-"+run+"-n1")
		docker(t, "network", "inspect", "capsize-"+run)
	}
	if got := runOn(t, c.Host("n1"), "echo", "here"); got != "here" {
		t.Errorf("the live run's host says %q", got)
	}
}

// The engine continues to remove the containers of a checker that was killed in the meantime.
func TestContainersThatAreBeingRemovedAreWaitedFor(t *testing.T) {
	engine := needEngine(t)
	c := start(t, 3)
	errs := make(chan error)
	for range 4 {
		go func() {
			_, err := removeLabelled(t.Context(), engine, "capsize.run="+c.options.Run, all)
			errs <- err
		}()
	}
	for range 4 {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
	if left := leftovers(t, engine, c.options.Run); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

// Force would affect the clusters of other runs on this machine, so the test only checks what it
// selects.
func TestOnlyForceRemovesARunThatGoesOn(t *testing.T) {
	alive := map[string]string{labelChecker: remains.Owner()}
	if (CleanOptions{}).selects(alive) || !(CleanOptions{Force: true}).selects(alive) {
		t.Error("a run that goes on is chosen without force, or not with it")
	}
}
