package nemesis

import (
	"context"
	"maps"
	"time"

	"github.com/capsize-raft/capsize/nemesis/maintenance"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// requested is a fault that a [schedule.Procedure] of the injector performs.
type requested struct{ schedule.Fault }

// newProcedures returns the procedures of the injector, by the names of their faults.
func (i *Injector) newProcedures(c Config) map[string]schedule.Procedure {
	hasData := func(node string) bool { return i.specs[node].Data != "" }
	procedures := i.members.Procedures(commandLimit+c.ReadyLimit, hasData)
	actions := make(maintenance.Actions)
	maps.Copy(actions, c.Maintenance)
	if len(actions) == 0 && c.Maintain != nil {
		actions[""] = c.Maintain
	}
	procedures["maintain"] = actions.Procedure(func(node string) bool { return i.processes.DownBy(node) != 0 })
	return procedures
}

func (requested) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	began := time.Now()
	lines, err := i.procedures[p.Fault].Inject(ctx, p)
	return Proof{Took: time.Since(began), Lines: lines}, err
}

func (requested) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	sustain := i.procedures[p.Fault].Sustain
	if sustain == nil {
		return nil, nil
	}
	return sustain(ctx, p)
}

func (requested) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	began := time.Now()
	lines, err := i.procedures[p.Fault].Heal(ctx, p)
	return Proof{Took: time.Since(began), Lines: lines}, err
}
