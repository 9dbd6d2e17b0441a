package reports

import (
	"strings"

	"github.com/capsize-raft/capsize/internal/judge/causes"
)

// describeGround says how sure a cause is. The text begins with "proven", "likely" or "possible", and gives the reason.
func describeGround(c causes.Cause) string {
	text := strings.Replace(groundWords[c.Ground], "%s", c.GroundNode, 1)
	if c.Ground == causes.ProvenByChecker {
		text = c.Certainty
	}
	if c.IsIndirect && c.Ground.IsProof() {
		return "likely: another violation is " + text
	}
	return text
}

// groundWords has the words for each ground that is no checker's. %s stands for the node of the ground.
var groundWords = map[causes.Ground]string{
	causes.ProvenByHistory:  "proven by the history: no other operation wrote that value",
	causes.ProvenByAnswers:  "proven by the answers",
	causes.ProvenAlone:      "proven: no other node can have had the change",
	causes.ProvenByCommands: "proven by the commands",
	causes.ProvenByResults:  "proven by the results and the states",
	causes.ProvenByScript:   "proven by the script's observations",
	causes.ProvenByStates:   "proven by the nodes' states; it is unknown since when",
	causes.LikelyShared: "likely: nearly all failed tests have such an event before they fail, " +
		"but at most half of the others",
	causes.LikelyRedirected: "likely: no other operation wrote that value, " +
		"but any node that received it may have executed it",
	causes.LikelyPartitioned:    "likely: the partition was active for the whole operation",
	causes.LikelyPaused:         "likely: a paused leader does not notice that it is replaced",
	causes.LikelyByRoles:        "likely: the roles are from polls of the nodes' status",
	causes.LikelyNotLost:        "likely: nothing suggests that the write was lost",
	causes.LikelyInMachine:      "likely: it was seen in the state machine itself, but a correct one can do that too",
	causes.LikelyAfterStep:      "likely: it does not change without that step",
	causes.LikelyStuck:          "likely: the node was stuck at that time",
	causes.LikelyRestored:       "likely: all nodes apply the same entries, so the restored state makes the difference",
	causes.LikelyByLine:         "likely: a correct node logs no such line",
	causes.LikelyFirstExit:      "likely: the first exit that no fault explains",
	causes.LikelyByFiles:        "likely: the nodes' files were searched for the key",
	causes.LikelyUnsynced:       "likely: a power failure discards only what was not synced",
	causes.PossiblySnapshot:     "possible: a snapshot may have become the state of %s in between",
	causes.PossiblyByOrigin:     "possible: %s differs from a node whose state nothing was seen to replace",
	causes.PossiblyNeededNode:   "possible: the cluster had accepted a write with %s",
	causes.PossiblyWrongState:   "possible: that answer was right if the node which returned the value has a wrong state",
	causes.PossiblyByTraces:     "possible: no violation of Raft's invariants was found in the nodes' traces",
	causes.PossiblyWithoutFault: "possible: no fault was active during the proof, and none had ended a process",
	causes.PossiblyByPolls:      "possible: concluded from polls of the nodes' status",
	causes.PossiblyByHistory:    "possible: the history suggests it, but no file shows where the write was",
	causes.PossiblyUnsynced:     "possible: no majority lost its power in between",
}
