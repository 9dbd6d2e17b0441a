package histories

// FaultEffect is what a fault does to its nodes, as far as a reader of a history must know it. Each fault declares
// its own, in nemesis.About.
type FaultEffect struct {
	Process ProcessEffect
	// Silences: for as long as the fault is active, its nodes send nothing, since their processes are stopped or ended.
	Silences bool
	// TakesLeader: if the leader is among the nodes, it stops leading when the fault takes effect.
	TakesLeader bool
	// Links: the fault acts on the links between nodes.
	Links bool
	// Rejoins: the nodes leave the cluster and join it again without their data, which may take longer than the fault
	// is active.
	Rejoins bool
	// Removes is true if the nodes are no members from when the fault has taken effect until its healing begins.
	Removes bool
	// SlowsStorage: what a process stores may be delayed while the process still answers.
	SlowsStorage bool
	// Spreads: the fault may keep other nodes than its own from serving, even while its own are down or cut off.
	Spreads bool
	// MovesReplicas: nodes lose their replicas of the step's Raft group and get empty ones, while their processes run.
	MovesReplicas bool
	// CutsLinks is true if the fault is a partition, which stops all messages between some nodes.
	CutsLinks bool
	// TransfersLeadership is true if the fault only asks the cluster to make one of its nodes the leader.
	TransfersLeadership bool
	// WaitsForWrite is true if the fault takes effect on each of its nodes only at a later write or fsync of that node.
	WaitsForWrite bool
	// LimitsCalls is true if the fault makes the system calls fail that need a file descriptor or a thread.
	LimitsCalls bool
	// SparesData is true if a process may exit under the fault, but never because the fault has damaged its data.
	SparesData bool
	// ChangesProcessClock is true if the processes of the nodes see another time than their hosts do.
	ChangesProcessClock bool
	// DisturbsDisk is true if the operations of a running process on its disk fail, wait or return wrong data. The
	// parameters kind and delay of a step then say how, and have the same values as for the fault disk.
	DisturbsDisk bool
	// ChangesFiles is true if the fault damages the files of a node while its process is down. The parameter kind of a
	// step then names the damage.
	ChangesFiles bool
}

// ProcessEffect is what a fault does to the processes of its nodes.
type ProcessEffect uint8

const (
	ProcessRuns   ProcessEffect = iota
	ProcessPaused               // stopped, and resumed at the end
	ProcessEnded                // ended, and started again by the end, or several times meanwhile
)

// FaultEffects are the effects of all registered faults, by name.
type FaultEffects map[string]FaultEffect

// StallsDisk reports whether a fault, which may be nil, has just begun to block the operations of a disk.
func (e FaultEffects) StallsDisk(f *Fault) bool {
	return f != nil && f.Phase == TookEffect && e[f.Name].DisturbsDisk && f.Params["kind"] == "stall"
}

// Of returns the effect of a fault. A fault that is not registered, such as one of another program, has every
// effect that excuses a node: no system is accused because of it.
func (e FaultEffects) Of(fault string) FaultEffect {
	if effect, registered := e[fault]; registered {
		return effect
	}
	return FaultEffect{Rejoins: true, SlowsStorage: true}
}
