//go:build linux

package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// testReleases has the releases of the test cluster: a node's command line ends with the name of its own. The release
// "broken" exits at once.
type testReleases struct {
	f         *fixture
	noReturn  error
	unchanged bool // an upgrade has no effect
	mu        sync.Mutex
	present   map[string]string
	used      []string // node and release, in order
}

func newReleases(f *fixture) *testReleases {
	r := &testReleases{f: f, present: make(map[string]string)}
	f.releases = r
	return r
}

func (r *testReleases) Use(node, release string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.present[node] = release
	r.used = append(r.used, strings.TrimSpace(node+" "+release))
}

func (r *testReleases) of(node string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.present[node]
}

func (r *testReleases) Process(node string) clusters.Process {
	process := r.f.process(node)
	switch release := r.of(node); release {
	case "":
	case "broken":
		process.Argv = []string{"false"}
	default:
		process.Argv = append(process.Argv, release)
	}
	return process
}

func (r *testReleases) Prove(_ context.Context, node string) (string, error) {
	if r.unchanged {
		return "", errors.New("the node still runs the old program")
	}
	return fmt.Sprintf("%s: runs %q", node, r.of(node)), nil
}

func (r *testReleases) PrepareReturn(context.Context) error { return r.noReturn }

func upgradeTo(release string, params ...string) Step {
	given := map[string]string{"to": release, "pause": "1ms"}
	for i := 0; i < len(params); i += 2 {
		given[params[i]] = params[i+1]
	}
	return Step{Fault: "upgrade", Duration: short, Params: given}
}

func TestNodesAreUpgradedOneAfterTheOtherAndReturn(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 3)
	r := newReleases(f)
	if err := f.nemesis(upgradeTo("v2")).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	if want := []string{"n1 v2", "n2 v2", "n3 v2", "n1", "n2", "n3"}; !slices.Equal(r.used, want) {
		t.Errorf("releases %q, want %q", r.used, want)
	}
	if proof := f.recorded.phase(t, 1, histories.TookEffect).Fault.Proof; !slices.Equal(proof, []string{`n1: runs "v2"`}) {
		t.Errorf("proof %q", proof)
	}
}

func TestNodesKeepTheirReleaseWithoutADowngrade(t *testing.T) {
	testenv.Slow(t)
	for name, c := range map[string]struct {
		step     Step
		noReturn error
		returns  bool
	}{
		"the system supports none": {upgradeTo("v2"), errors.New("no downgrade"), false},
		"the step wants none":      {upgradeTo("v2", "back", "never"), nil, false},
		"the step insists":         {upgradeTo("v2", "back", "always"), errors.New("no downgrade"), true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 1)
			r := newReleases(f)
			r.noReturn = c.noReturn
			if err := f.nemesis(c.step).Run(t.Context()); err != nil {
				t.Fatal(err)
			}
			expectPhases(t, f.recorded, 1, injectedAndHealed...)
			if returned := r.of("n1") == ""; returned != c.returns {
				t.Errorf("returned: %v, want %v", returned, c.returns)
			}
		})
	}
}

func TestANodeThatIsKilledDuringTheUpgradeStartsInTheNewRelease(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 3)
	r := newReleases(f)
	run := f.runManually(t, upgradeTo("v2", "back", "never", "pause", "10m"), Step{Fault: "kill", Target: "n1,n2"})
	run.begin(1, 2)
	run.beginHealing(1)
	run.end(2, 1)
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	expectPhases(t, f.recorded, 2, injectedAndHealed...)
	for _, node := range f.nodes {
		if err := f.serves(t.Context(), node); err != nil || r.of(node) != "v2" {
			t.Errorf("%s has the release %q: %v", node, r.of(node), err)
		}
	}
}

func TestAnUpgradeWithoutEffectIsMissed(t *testing.T) {
	f := newFixture(t, 1)
	newReleases(f).unchanged = true
	if err := f.nemesis(upgradeTo("v2", "back", "never")).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, undone...)
}

func TestANodeThatDoesNotStartInAReleaseReturnsToTheFirst(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 3)
	r := newReleases(f)
	if err := f.nemesis(upgradeTo("broken")).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, undone...)
	select {
	case exit := <-f.exits: // the finding
		if !strings.HasPrefix(exit, "n1: exit status 1") {
			t.Error(exit)
		}
	case <-time.After(patience):
		t.Error("the exit was not reported")
	}
	if err := f.serves(t.Context(), "n1"); err != nil || r.of("n1") != "" {
		t.Errorf("release %q: %v", r.of("n1"), err)
	}
}

func TestANodeThatHangsInAReleaseKeepsIt(t *testing.T) {
	f := newFixture(t, 1)
	r := newReleases(f)
	f.readyLimit = 50 * time.Millisecond
	f.ready = func(ctx context.Context, node string) error {
		if r.of(node) == "" {
			return f.serves(ctx, node)
		}
		<-ctx.Done()
		return ctx.Err()
	}
	if err := f.nemesis(upgradeTo("v2")).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, undone...)
	if r.of("n1") != "v2" {
		t.Error("the recovery would not judge the release")
	}
}
