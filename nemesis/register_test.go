//go:build linux

package nemesis

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// touch is a fault of another module: it runs a command on its target.
type touch struct{}

func (touch) About() About {
	return About{Name: "touch", Group: "mine", Meaning: "a file appears", Target: func(Params) string { return schedule.One }}
}

func (touch) Plan(scene Scene) (Planned, error) { return Planned{Nodes: scene.Targets}, nil }

func (touch) Inject(ctx context.Context, e *Injector, p Planned) (Proof, error) {
	said, err := e.Run(ctx, p.Nodes[0], "sh", "-c", "touch here; ls here")
	return Proof{Lines: []string{strings.TrimSpace(said)}}, err
}

func (touch) Heal(ctx context.Context, e *Injector, p Planned) (Proof, error) {
	said, err := e.Run(ctx, p.Nodes[0], "rm", "-v", "here")
	return Proof{Lines: []string{said}}, err
}

// slow is a fault that takes effect late, and keeps when its steps took effect and were healed.
type slow struct {
	touch
	active, healed *sync.Map
}

func (slow) About() About {
	about := touch{}.About()
	about.Name = "slow"
	return about
}

func (s slow) Inject(_ context.Context, _ *Injector, p Planned) (Proof, error) {
	time.Sleep(2 * short)
	s.active.Store(p.ID, time.Now())
	return Proof{}, nil
}

func (s slow) Heal(_ context.Context, _ *Injector, p Planned) (Proof, error) {
	s.healed.LoadOrStore(p.ID, time.Now())
	return Proof{}, nil
}

// quick is a fault that needs no agent.
type quick struct{ touch }

func (quick) About() About {
	about := touch{}.About()
	about.Name = "quick"
	return about
}

func (quick) Inject(context.Context, *Injector, Planned) (Proof, error) { return Proof{}, nil }

func (quick) Heal(context.Context, *Injector, Planned) (Proof, error) { return Proof{}, nil }

var (
	late           = slow{active: new(sync.Map), healed: new(sync.Map)}
	registerOthers = sync.OnceFunc(func() { Register(touch{}); Register(late); Register(quick{}) })
)

func TestARandomStepIsActiveForItsDurationHoweverLateItTakesEffect(t *testing.T) {
	testenv.Slow(t)
	registerOthers()
	f := newFixture(t, 1)
	if err := f.nemesis(Step{Duration: short, Fault: "slow", Target: "n1", Entry: "slow"}).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	active, _ := late.active.Load(1)
	healed, _ := late.healed.Load(1)
	if lasted := healed.(time.Time).Sub(active.(time.Time)); lasted < short {
		t.Errorf("it was in force for %s of %s", lasted, short)
	}
}

func TestAFaultOfAnotherModuleIsInjectedAndHealed(t *testing.T) {
	registerOthers()
	f := newFixture(t, 1)
	n := f.nemesis(Step{Duration: short, Fault: "touch", Target: "n1"})
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	if proof := f.recorded.phase(t, 1, histories.TookEffect).Fault.Proof; len(proof) != 1 || proof[0] != "here" {
		t.Errorf("proof %q", proof)
	}
	if _, err := n.injector.Run(t.Context(), "n1", "rm", "here"); err == nil || !strings.Contains(err.Error(), "exit status 1") {
		t.Errorf("a command that fails: %v", err)
	}
	defer func() {
		if recover() == nil {
			t.Error("a name is taken twice")
		}
	}()
	Register(touch{})
}
