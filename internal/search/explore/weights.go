package explore

// odds are a probability of n in m cases.
type odds struct{ n, m int }

// weights has all probabilities of a search. In a list, a value that stands twice is drawn twice as often. Any change
// gives most seeds another test, so measure it with checker power --blind.
var weights = struct {
	nodes, nodesOfRounds, groups            []int
	severalGroups, linkDelay                odds
	clients, rateHalvings, halvingsOfRounds []int
	valueHalvings                           []int
	largeValues, idleClients, deletes       odds
	waitingInRounds, probeEachNode          odds
	probeFaults, eachProbeFault             odds

	corruptions, group, commonGroup, halfOfAGroup odds
	scenarioRarity                                int
	triggeredLanes                                int
	otherGroup, endAtEvent, delayAfterEvent       odds
	unusualTime, quickRestart                     odds
	otherParameter, atOrigin, atMinority          odds
	atBusiest                                     odds
	rarestEvent                                   int

	endings, waiting, lasting int
	lastingWithoutPartition   odds

	emergency, restartAfterEmergency odds
	backlog, watchesInBacklog        odds
	changeOfThree, extraClients      odds
	partitionAfterContact            odds

	shares                             map[string]int
	comparedFaults                     int
	neglectedInPhase, neglectedInRound odds
	join, joinAsLearner, promotion     odds

	nodesOfAbsences, nodesOfChanges, operationsPerElection []int
	registersInAbsences                                    odds

	faultsOfRound                                      []int
	scenarioAsRound, sameNode, anyTemplate, asOperator odds
	absentMinority, crashAtAcknowledgement             odds
	races, racesOnLeader, crashInWork                  odds
	coresInRaces, coresOfLeader                        []string
	delays                                             odds
}{
	// Small clusters are fast and lose their quorum easily, so 3 and 5 nodes are preferred.
	nodes: []int{1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 5, 6, 7},
	// A single node is fast, and no other node hides what it loses in a crash.
	nodesOfRounds: []int{1, 1, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5},
	// Most tests with several Raft groups have few, since each group then has more operations.
	groups:        []int{2, 3, 3, 4, 4, 6, 8, 16, 64},
	severalGroups: odds{1, 3},
	// Without a delay, hardly a message is under way when a fault begins.
	linkDelay: odds{2, 3},

	// Many clients reveal races, but their history is slow to check.
	clients: []int{2, 4, 6, 6, 8, 10, 12, 16, 24, 32},
	// These say how often the throughput is halved. A full load fills queues and logs, and a low one leaves the logs
	// almost equal.
	rateHalvings: []int{0, 0, 0, 1, 1, 2, 3, 5},
	// Requests take most of the processor time, which further tests can use for more rounds.
	halvingsOfRounds: []int{0, 1, 2, 3, 3, 4},
	// These say how often the largest size of a value is halved. The limit itself is the likeliest to be mishandled.
	valueHalvings: []int{0, 0, 1, 2, 4, 6, 8},
	// Large values and pauses both lower the number of operations, so most tests have neither.
	largeValues: odds{1, 3},
	idleClients: odds{1, 3},
	// A read that finds nothing does not name its delete, so deletes can hide a lost write.
	deletes: odds{1, 3},
	// Clients that wait through elections can get the answer to another request, but send few requests.
	waitingInRounds: odds{1, 3},
	// A write with each node as the leader, and without it, takes several elections after the test.
	probeEachNode: odds{1, 4},
	// The search for latent damage takes about as long as the test before it. Without transfers, or without one kind of
	// absence, it uses the other faults more.
	probeFaults:    odds{1, 5},
	eachProbeFault: odds{5, 6},

	// Few tests flip bits, because that excuses crashes, which would hide what other faults cause.
	corruptions: odds{1, 8},
	// Each phase omits most groups of faults, because one fault can hide the effect of another. Partitions and crashes
	// get a second chance: Raft is made for them, and most of its code runs only after them.
	group:        odds{1, 3},
	commonGroup:  odds{1, 2},
	halfOfAGroup: odds{1, 2},
	// With n scenarios, each is tried in one of n*scenarioRarity phases, which leaves most phases to the lanes.
	scenarioRarity: 2,
	// A phase has fewer lanes than this that wait for events. More would disturb each other.
	triggeredLanes: 4,

	// A lane that mixes groups of faults lets one kind of fault follow another at once.
	otherGroup: odds{1, 2},
	// Some bugs need a fault that ends at an event, or begins a little after it.
	endAtEvent:      odds{1, 5},
	delayAfterEvent: odds{1, 2},
	// A duration or a gap has any order of magnitude, in case the system has a timer that the calibration has not seen.
	unusualTime: odds{1, 5},
	// The node is back before it is missed, so the others still have their old view of it.
	quickRestart: odds{1, 3},
	// The templates of a fault have its most useful parameters and targets, so most steps keep them.
	otherParameter: odds{1, 3},
	atMinority:     odds{1, 3},
	// The node at which an event happens is the one in the middle of something.
	atOrigin: odds{3, 4},
	// A fault on the node that leads the most Raft groups causes the most elections at once.
	atBusiest: odds{1, 4},
	// An event is accepted in this many of d² cases, where d is one more than the number of binary digits of its count.
	// Rare events mark code that seldom runs.
	rarestEvent: 4,

	// Of each 8 tests with lanes, one has clients that wait through elections. Four end with a fault that lasts until a
	// write succeeds, which costs time only if the system is stuck.
	endings: 8,
	waiting: 1,
	lasting: 4,
	// Partitions have more templates than the other faults together.
	lastingWithoutPartition: odds{1, 2},

	// A restore or a rebuild stops all other faults for many elections, so few tests have one.
	emergency:             odds{1, 5},
	restartAfterEmergency: odds{1, 2},

	// A test with a backlog has many times the operations of another one.
	backlog:          odds{1, 40},
	watchesInBacklog: odds{1, 2},

	// A change of the members takes several elections, during which a test of three nodes has no other fault.
	changeOfThree: odds{1, 2},
	// Some tests have no extra clients, because their writes during an election hide the bugs that need an idle new
	// leader.
	extraClients: odds{2, 3},

	// A partition during the first start can also interrupt a join or the first election.
	partitionAfterContact: odds{1, 2},

	// The search prefers the faults that have had less than their share. A fault has one share unless it is listed here,
	// either because it has many kinds or because most code of Raft runs after it.
	shares: map[string]int{
		"partition": 8, "kill": 4, "power-failure": 3, "packet": 3, "disk": 2, "remove": 4, "transfer": 3, "demote": 2,
	},
	comparedFaults:   3,
	neglectedInPhase: odds{1, 2},
	neglectedInRound: odds{1, 4},

	// A removed node is added by a step of its own, so that it meets other faults as a learner or as an empty voter.
	// Otherwise it joins at the end of its removal, and is promoted as soon as possible.
	join:          odds{2, 3},
	joinAsLearner: odds{2, 3},
	promotion:     odds{1, 2},

	// In a test with absences, a change of the members needs a fourth node, and two changes at a time need a fifth.
	nodesOfAbsences: []int{3, 3, 3, 3, 5},
	nodesOfChanges:  []int{3, 4, 4, 4, 5},
	// The node must miss enough for a snapshot.
	operationsPerElection: []int{16, 16, 32, 32, 64},
	// Only registers are deleted. The other workloads show a change that is applied twice.
	registersInAbsences: odds{1, 2},

	// Most bugs need two faults in a round, and many need both on one node.
	faultsOfRound:   []int{1, 2, 2, 2, 3},
	sameNode:        odds{2, 3},
	scenarioAsRound: odds{1, 5},
	// The first fault is drawn from all templates instead of by its group, because a fault with many kinds needs more
	// rounds.
	anyTemplate: odds{1, 2},
	// A later fault is a request of an operator, which most systems are tested with only on a healthy cluster.
	asOperator: odds{1, 3},
	// Other rounds test the recovery beside a quorum that serves.
	absentMinority: odds{1, 2},
	// A write that is acknowledged too early is in danger only for the time of an fsync.
	crashAtAcknowledgement: odds{1, 3},
	// What maintenance or a race has written only in part does harm only if the node crashes before it writes the rest.
	crashInWork: odds{1, 2},
	// Delays slow the nodes down, which hides the bugs of a busy system.
	races:        odds{1, 3},
	coresInRaces: []string{"0.1", "0.3", "1"},
	// A leader alone gets delays that can outlast an election, so that it is deposed in the middle of a function.
	racesOnLeader: odds{1, 2},
	coresOfLeader: []string{"0.01", "0.03", "0.1"},
	// While goroutines are delayed, no quorum has to serve, and no status can confirm a suspicion.
	delays: odds{1, 4},
}
