// Package stages interrupts the long procedures of Raft, where most bugs of production systems are. A procedure has a
// few stages that can be observed from outside, and there are few ways to interrupt it, so [Table] has a script for
// each combination. The scripts are written in the moves of package moves, and decide nothing.
//
// Every script has three parts. A stage leads the cluster into a procedure, and slows that down or stops it. An
// interruption then strikes the leader or the other node of the procedure. Last, a node that was involved is exposed:
// it is needed for a quorum, leads, serves reads, and restarts. The seed chooses the details, so that a second test of
// a cell differs from the first. The options of a test can add a second procedure, a bare quorum or slow goroutines.
//
// Unless a comment names another unit, the times in the scripts are multiples of the time of an election.
package stages

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/moves"
)

// Cell is one way to interrupt one stage of a procedure. Saved runs have its name, so that must not change.
type Cell struct {
	// Procedure, Stage and Interruption are the three parts of the name.
	Procedure, Stage, Interruption string
	// Statement says what the script tests, as a sentence without its full stop.
	Statement string
	// Play plays one attempt of the script.
	Play func(*moves.Player)
	// Repeats is how often a test plays the script. Zero means once.
	Repeats int

	// Faults lists what the script injects besides partitions.
	Faults []moves.Kind
	// Options has the options that a test uses whenever the system allows them.
	Options []Option
	// Overlaps has the second procedures, of which a test may have one.
	Overlaps []Option
	// MinNodes is the size of the smallest cluster that is suitable.
	MinNodes int
	// Snapshots is true if the script needs frequent snapshots.
	Snapshots bool
	// CatchesUp is true if the script looks in the logs for a snapshot of the leader.
	CatchesUp bool
	// KeepsLog is true if a snapshot from the leader would repair what the script is to show.
	KeepsLog bool
	// Forwards is true if followers must forward writes, which only a run can tell.
	Forwards bool
	// IsLikely is true if bugs were reported in this cell, so a short search plays it first.
	IsLikely bool
	// Habit is a setting, as NAME=VALUE, with which the nodes that are built on Raft libraries stay at the stage for
	// long enough to be interrupted. It may be empty.
	Habit string
	// IsLikelyWithHabit replaces IsLikely for a system that has the habit.
	IsLikelyWithHabit bool
}

// Name returns the name of the cell's script.
func (c Cell) Name() string { return c.Procedure + "." + c.Stage + "." + c.Interruption }

// Option is something that a script uses if it may, and can do without. Saved runs have its name.
type Option struct {
	Name string
	// Fault is the fault that the option needs.
	Fault moves.Kind
	// MinNodes is the size of the smallest cluster that is suitable.
	MinNodes int
	// Snapshots is true if the script needs frequent snapshots.
	Snapshots bool
}

// These are the options of the scripts.
var (
	// Removals lets a node miss or replay the removal of another one, in a script that otherwise changes no members. It
	// has an effect only if the cluster has more than three nodes.
	Removals = Option{Name: "removals", Fault: moves.Remove}
	// restarts lets a script kill nodes although its interruption does not.
	restarts = Option{Name: "restarts", Fault: moves.Kill}
	// learners lets a node join as a learner.
	learners = Option{Name: "learners", Fault: moves.AddLearner}
	// runningRemoved lets a removed node keep running.
	runningRemoved = Option{Name: "running-removed", Fault: moves.RemoveRunning}
	// slowDisks makes the fsyncs of the node slow while it starts.
	slowDisks = Option{Name: "slow-disks", Fault: moves.SlowSync}
	// throttle limits the rate at which a snapshot reaches the node.
	throttle = Option{Name: "rate-limits", Fault: moves.LimitRate}

	// bareQuorum lets the struck node first meet no more than a quorum. See [scene.reunite].
	bareQuorum = Option{Name: "bare-quorum", Fault: moves.Reset}
	// slowGoroutines lets one kind of goroutine on each node fall behind.
	slowGoroutines = Option{Name: "slow-goroutines", Fault: moves.DelayGoroutines}
	// Hardships are the options of every cell that only some of its tests should have, because they hide other bugs.
	Hardships = []Option{bareQuorum, slowGoroutines}
)

// AllOptions returns the options, the overlaps and the hardships of the cell.
func (c Cell) AllOptions() []Option { return slices.Concat(c.Options, c.Overlaps, Hardships) }

// procedure is a long procedure between a leader and one other node. Its fields other than stages apply to each of
// its cells, and are described at [Cell].
type procedure struct {
	name      string
	stages    []stage
	faults    []moves.Kind
	options   []Option
	overlaps  []overlap
	minNodes  int
	snapshots bool
	catchesUp bool
	forwards  bool
}

// stage is a stage of a procedure.
type stage struct {
	name string
	// when completes a sentence such as "The cluster survives a new leader".
	when string
	// reach leads a scene to the stage, confirms that, and runs the interruption there.
	reach func(*scene)
	// reachFor replaces reach for some interruptions, by their names.
	reachFor map[string]func(*scene)
	faults   []moves.Kind
	// keepsLog and habit are copied to the cells of the stage. See [Cell].
	keepsLog bool
	habit    string
	// likely names the interruptions for [Cell].IsLikely, or with a habit for IsLikelyWithHabit.
	likely []string
	// repeats is how often a test plays a likely cell of the stage. It is set if the stage is quickly reached and its
	// bugs show only by chance.
	repeats int
}

// procedures lists all procedures in the order of the table.
var procedures = []procedure{
	sendSnapshot, takeSnapshot, addMember, promoteMember, removeMember, transfer, replay, forward, demoteMember,
	syncEntries,
}

// Table returns all cells, by procedure, by stage and by interruption.
func Table() (cells []Cell) {
	for _, p := range procedures {
		for _, st := range p.stages {
			for _, by := range interruptions {
				cells = append(cells, newCell(p, st, by))
			}
		}
	}
	return cells
}

// newCell returns the cell in which the interruption by strikes at the stage st of the procedure p.
func newCell(p procedure, st stage, by interruption) Cell {
	isLikely := slices.Contains(st.likely, by.name)
	c := Cell{
		Procedure:         p.name,
		Stage:             st.name,
		Interruption:      by.name,
		Statement:         "The cluster survives " + by.what + " " + st.when,
		Faults:            slices.Concat(p.faults, st.faults, by.faults),
		Options:           append([]Option{restarts}, p.options...),
		MinNodes:          p.minNodes,
		Snapshots:         p.snapshots,
		CatchesUp:         p.catchesUp,
		Forwards:          p.forwards,
		KeepsLog:          st.keepsLog,
		IsLikely:          isLikely && st.habit == "",
		Habit:             st.habit,
		IsLikelyWithHabit: isLikely,
	}
	if c.IsLikely {
		c.Repeats = st.repeats
	}
	c.Overlaps = lists.Map(p.overlaps, func(o overlap) Option { return o.Option })
	reach, isSpecial := st.reachFor[by.name]
	if !isSpecial {
		reach = st.reach
	}
	c.Play = func(s *moves.Player) {
		sc := newScene(s, by, p.overlaps)
		sc.when = st.when
		defer sc.completeProposal()
		reach(sc)
		sc.exposeInvolved()
	}
	return c
}
