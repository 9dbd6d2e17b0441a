package nemesis

import (
	"context"
	"errors"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Fault is one kind of fault. Package schedule has its description and its plan, both pure; this package does it.
type Fault interface {
	schedule.Fault
	// Inject makes the fault active, and returns the evidence that it took effect. After an error it may be active in
	// part, and Heal undoes that.
	Inject(context.Context, *Injector, Planned) (Proof, error)
	// Heal undoes what Inject did, and nothing that another fault did, and returns the evidence. It can be called again
	// after an error.
	Heal(context.Context, *Injector, Planned) (Proof, error)
}

// Sustained is a fault that acts for as long as it is active: it flaps, kills again, or moves from node to node.
// Sustain is called once the fault has taken effect, and acts until ctx ends. It returns what it did, as evidence. An
// error means that the fault did not act as it should.
type Sustained interface {
	Sustain(ctx context.Context, i *Injector, p Planned) (lines []string, err error)
}

// Proof is the evidence that a fault took effect or was healed.
type Proof struct {
	Took  time.Duration // from the first command to the effect on the last node
	Lines []string

	// See [histories.Fault].
	losesData bool
	storage   []histories.Storage
}

// errNoEffect: a fault was active, and made no difference to the process under test.
var errNoEffect = errors.New("did not take effect")

// Register adds a fault to those that schedules can use. It panics if the name is taken, and must not be called while a
// schedule is made or runs.
func Register(fault Fault) { schedule.Register(fault) }

// init adds the injection to the description of each built-in fault. A fault without an injection of its own is a
// request to the system.
func init() {
	for _, fault := range []Fault{
		partition{}, badNetwork{},
		pause{}, kill{}, term{}, crashLoop{}, rollingRestart{}, amnesia{}, freeze,
		changeClock{}, hostClock{},
		limitCPU, limitMemory, limitFiles, limitProcesses, limitIO,
		failDisk{}, failPower{}, killAtWrite{}, damageFiles{},
		upgrade{}, failpoint{},
		hold{},
		readdress{}, hideNames{},
	} {
		schedule.Extend(fault)
	}
	for _, fault := range schedule.Faults() {
		if _, hasInjection := fault.(Fault); !hasInjection {
			schedule.Extend(requested{fault})
		}
	}
}

// faultOf returns the fault of a step of a valid schedule.
func faultOf(p Planned) Fault {
	fault, _ := schedule.Named(p.Fault)
	return fault.(Fault) // Register accepts no other
}
