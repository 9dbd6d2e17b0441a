package histories

// The values of Key in a [Probed] event that only stored runs of the former simulator of reference nodes have.
const (
	QuorumServed  = "quorum-served"  // connected nodes that can elect a leader serve
	AnswerCurrent = "answer-current" // an answer of Node is no older than those that came before its request
	CrashSurvived = "crash-survived" // Node starts with its durable state from a copy of its disk that has crashed
)
