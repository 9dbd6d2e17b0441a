package nemesis

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/capsize-raft/capsize/internal/nemesis/maintenance"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// requested is a fault that a [schedule.Procedure] of the injector performs.
type requested struct{ schedule.Fault }

// newProcedures returns the procedures of the injector, by the names of their faults.
func (i *Injector) newProcedures(c Config) map[string]schedule.Procedure {
	hasData := func(node string) bool { return i.specs[node].Data != "" }
	procedures := i.members.Procedures(commandLimit+c.ReadyLimit, hasData)
	actions := maintenance.Actions(c.Maintenance)
	isDown := func(node string) bool { return i.processes.DownBy(node) != 0 }
	procedures["maintain"] = actions.ProcedureWithin(c.AdminTimeout, isDown)
	if c.Emergencies != nil {
		maps.Copy(procedures, c.Emergencies(i.members.Operators(i.stopInOrder)))
	}
	maps.Copy(procedures, c.Procedures)
	return procedures
}

// stopInOrder asks the process of a node to exit, and kills it if it does not.
func (i *Injector) stopInOrder(ctx context.Context, node string, step int) error {
	patience, cancel := context.WithTimeout(ctx, commandLimit)
	defer cancel()
	_, _ = i.processes.End(patience, node, step, "term") // the rest deals with a process that runs, or had exited
	if _, err := i.processes.TakeOver(ctx, node, step); err != nil {
		return err
	}
	process := i.processes.Lock(node)
	defer process.Unlock()
	return process.ConfirmEnded(ctx)
}

func (r requested) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	if i.procedures[r.About().Name].Inject == nil {
		return Proof{}, errors.New("the system has no interface for it")
	}
	began := time.Now()
	lines, err := i.procedures[r.About().Name].Inject(ctx, p)
	return Proof{Took: time.Since(began), Lines: lines}, err
}

func (r requested) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	sustain := i.procedures[r.About().Name].Sustain
	if sustain == nil {
		return nil, nil
	}
	return sustain(ctx, p)
}

func (r requested) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	if i.procedures[r.About().Name].Heal == nil {
		return Proof{}, nil
	}
	began := time.Now()
	lines, err := i.procedures[r.About().Name].Heal(ctx, p)
	return Proof{Took: time.Since(began), Lines: lines}, err
}
