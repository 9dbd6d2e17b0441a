package nemesis

// Values of parameters, as schedules spell them.
const (
	asLearner      = "learner"
	bothClocks     = "both"
	bothWays       = "both"
	bridge         = "bridge"
	corruptPackets = "corrupt"
	delayPackets   = "delay"
	fromClients    = "clients"
	halves         = "halves"
	incoming       = "in"
	isolate        = "isolate"
	isolateLeader  = "isolate-leader"
	leaderMinority = "leader-minority"
	limitRate      = "rate"
	losePackets    = "loss"
	majoritiesRing = "majorities-ring"
	nonTransitive  = "non-transitive"
	oneWay         = "one-way"
	outgoing       = "out"
	randomHalves   = "random-halves"
	realtime       = "realtime"
	resetStreams   = "reset"
)
