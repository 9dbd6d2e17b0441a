package explore

// This file has the probabilities of a search, in one table for each subject. In a list, a value that appears twice is
// drawn twice as often. Any change gives most seeds another test, so measure it with "go run ./ci/power -blind".

// odds are a probability of n in m cases.
type odds struct{ n, m int }

// These weights decide the size of the cluster and its links.
var (
	// Small clusters are fast and lose their quorum easily, so 3 and 5 nodes are preferred.
	nodeChoices = []int{1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 5, 6, 7}
	// A single node is fast, and no other node hides what it loses in a crash.
	nodesOfRounds = []int{1, 1, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5}
	// Most tests with several Raft groups have few, since each group then has more operations.
	raftGroupChoices  = []int{2, 3, 3, 4, 4, 6, 8, 16, 64}
	severalGroupsOdds = odds{1, 3}
	// Without a delay, hardly a message is under way when a fault begins.
	linkDelayOdds = odds{2, 3}
)

// These weights decide the clients and the probes after healing.
var (
	// Many clients reveal races, but their history is slow to check.
	clientChoices = []int{2, 4, 6, 6, 8, 10, 12, 16, 24, 32}
	// The rate is the throughput of the system, halved this many times. A full load fills queues and logs, and a low one
	// leaves the logs almost equal.
	rateHalvings = []int{0, 0, 0, 1, 1, 2, 3, 5}
	// Tests with rounds tend to have lower rates. Requests take most of the processor time, and what they save lets
	// further tests run.
	halvingsOfRounds = []int{0, 1, 2, 3, 3, 4}
	// The largest size of a value is halved this many times. The limit itself is the likeliest to be mishandled.
	valueHalvings = []int{0, 0, 1, 2, 4, 6, 8}
	// Large values and pauses both lower the number of operations, so most tests have neither.
	largeValuesOdds = odds{1, 3}
	idleClientsOdds = odds{1, 3}
	// A read that finds nothing does not show which delete it has seen, so deletes can hide a lost write.
	deletesOdds = odds{1, 3}
	// Clients that wait through elections can get the answer to another request, but send few requests.
	waitingInRoundsOdds = odds{1, 3}
	// Few tests probe each node, because a write with it as the leader and one without it take several elections.
	probeEachNodeOdds = odds{1, 4}
	// Few tests end with a search for latent damage, because that takes about as long as the test before it.
	probeFaultsOdds = odds{1, 5}
	// That search sometimes omits one of its faults, so that it uses the others more.
	eachProbeFaultOdds = odds{5, 6}
)

// These weights decide the faults of a phase.
var (
	// Few tests flip bits, because that excuses crashes, which would hide what other faults cause.
	corruptionsOdds = odds{1, 8}
	// Each phase omits most groups of faults, because one fault can hide the effect of another. Partitions and crashes
	// get a second chance: Raft is made for them, and most of its code runs only after them.
	faultGroupOdds   = odds{1, 3}
	commonGroupOdds  = odds{1, 2}
	halfOfAGroupOdds = odds{1, 2}
	// With n scenarios, each is tried in one of n*scenarioRarity phases, which leaves most phases to the lanes.
	scenarioRarity = 2
	// This is the exclusive upper bound of the lanes in a phase that wait for events. More would disturb each other.
	triggeredLanesBound = 4
)

// These weights decide the steps of a lane.
var (
	// A lane that mixes groups of faults lets one kind of fault follow another at once.
	otherGroupOdds = odds{1, 2}
	// Some bugs need a fault that ends at an event, or begins a little after it.
	endAtEventOdds      = odds{1, 5}
	delayAfterEventOdds = odds{1, 2}
	// A duration or a gap has any order of magnitude, in case the system has a timer that the calibration has not seen.
	unusualTimeOdds = odds{1, 5}
	// After a quick restart the node is back before it is missed, so the others still have their old view of it.
	quickRestartOdds = odds{1, 3}
	// The templates of a fault have its most useful parameters and targets, so most steps keep them.
	otherParameterOdds = odds{1, 3}
	atMinorityOdds     = odds{1, 3}
	// The node at which an event happens is the one in the middle of something.
	atOriginOdds = odds{3, 4}
	// A fault on the node that leads the most Raft groups causes the most elections at once.
	atBusiestOdds = odds{1, 4}
	// Rare events are preferred, because they mark code that seldom runs. An event whose count has d binary digits is
	// accepted in rarestEventCases of (d+1)² cases. The value is 2², so that an event seen once is always accepted.
	rarestEventCases = 4
)

// These weights decide how a test with lanes ends.
var (
	// One of endingCases equally likely cases is drawn. In waitingCases of them, the clients wait through elections. In
	// lastingCases others, a fault lasts until a write succeeds, which costs time only if the system is stuck. The
	// remaining cases add nothing.
	endingCases  = 8
	waitingCases = 1
	lastingCases = 4
	// The lasting fault is often drawn without the partitions, which have more templates than the others together.
	lastingWithoutPartitionOdds = odds{1, 2}
)

// These weights decide the parts that only some tests have.
var (
	// A restore or a rebuild stops all other faults for many elections, so few tests have one.
	emergencyOdds             = odds{1, 5}
	restartAfterEmergencyOdds = odds{1, 2}

	// A test with a backlog has many times the operations of another one.
	backlogOdds          = odds{1, 40}
	watchesInBacklogOdds = odds{1, 2}

	// A change of the members takes several elections, during which a test of three nodes has no other fault.
	changeOfThreeOdds = odds{1, 2}
	// Some tests have no extra clients, because their writes during an election hide the bugs that need an idle new
	// leader.
	extraClientsOdds = odds{2, 3}

	// A partition during the first start can also interrupt a join or the first election.
	partitionAfterContactOdds = odds{1, 2}
)

// These weights decide how a search prefers the faults that it has neglected.
var (
	// The search prefers the faults that have had less than their share. A fault has one share unless it is listed here,
	// either because it has many kinds or because most code of Raft runs after it.
	faultShares = map[string]int{
		"partition": 8, "kill": 4, "power-failure": 3, "packet": 3, "disk": 2, "remove": 4, "transfer": 3, "demote": 2,
	}
	// The most neglected fault is chosen among comparedFaults random ones.
	comparedFaults       = 3
	neglectedInPhaseOdds = odds{1, 2}
	neglectedInRoundOdds = odds{1, 4}
)

// These weights decide what follows the removal of a node.
var (
	// A removed node is added by a step of its own, so that it meets other faults as a learner or as an empty voter.
	// Otherwise it joins at the end of its removal, and is promoted as soon as possible.
	joinOdds          = odds{2, 3}
	joinAsLearnerOdds = odds{2, 3}
	promotionOdds     = odds{1, 2}
)

// These weights decide the tests in which an absent node misses many changes.
var (
	// In a test with absences, a change of the members needs a fourth node, and two changes at a time need a fifth.
	nodesOfAbsences = []int{3, 3, 3, 3, 5}
	nodesOfChanges  = []int{3, 4, 4, 4, 5}
	// The node must miss enough for a snapshot.
	operationsPerElection = []int{16, 16, 32, 32, 64}
	// Only registers are deleted. The other workloads show a change that is applied twice.
	registersInAbsencesOdds = odds{1, 2}
)

// These weights decide the steps of a round.
var (
	// Most bugs need two faults in a round, and many need both on one node.
	faultsOfRound       = []int{1, 2, 2, 2, 3}
	sameNodeOdds        = odds{2, 3}
	scenarioAsRoundOdds = odds{1, 5}
	// The first fault is drawn from all templates instead of by its group, because a fault with many kinds needs more
	// rounds.
	anyTemplateOdds = odds{1, 2}
	// A later fault is a request of an operator, which most systems are tested with only on a healthy cluster.
	asOperatorOdds = odds{1, 3}
	// Only some rounds end with an absent minority, so that the others test the recovery beside a quorum that serves.
	absentMinorityOdds = odds{1, 2}
	// A write that is acknowledged too early is in danger only for the time of an fsync.
	crashAtAcknowledgementOdds = odds{1, 3}
	// What maintenance or a race has written only in part does harm only if the node crashes before it writes the rest.
	crashInWorkOdds = odds{1, 2}
	// Delays slow the nodes down, which hides the bugs of a busy system.
	racesOdds    = odds{1, 3}
	coresInRaces = []string{"0.1", "0.3", "1"}
	// A leader alone gets delays that can outlast an election, so that it is deposed in the middle of a function.
	racesOnLeaderOdds = odds{1, 2}
	coresOfLeader     = []string{"0.01", "0.03", "0.1"}
	// Few tests delay goroutines throughout, because no quorum has to serve during the delays, and no status can
	// confirm a suspicion.
	delaysOdds = odds{1, 4}
)

// These weights decide the dense tests.
var (
	lowSettingInDenseOdds = odds{3, 4}
	// Four voters tolerate one fault after a removal, and five allow a second change meanwhile.
	nodesOfDenseChanges = []int{4, 4, 5}
	// With fewer requests, some tests would have no write between two faults.
	denseOperationsPerElection = []int{10, 20}
	// With few keys, reads soon meet a stale value. With many, a lost write is still the last one of its key at the end.
	keysOfDense = []int{3, 24}
)
