package lostchanges

import (
	"encoding/json"
	"time"

	"github.com/capsize-raft/capsize/internal/findings/grounds"
)

// habit is a behaviour that a control can look for.
type habit string

const (
	// dropsValues means that values which were shown vanish, as with expiry or eviction.
	dropsValues habit = "drops"
	// hidesNewValues means that the read stops showing new values, as with a first page.
	hidesNewValues habit = "hides"
	// becomesFull means that the change stops succeeding, as with a quota.
	becomesFull habit = "full"
	// answersUnusually means that the change gets an unusual answer and has no effect.
	answersUnusually habit = "unusual"
	// isCached means that the read repeats an answer from before the change for a long time.
	isCached habit = "cached"
)

// minAgeAfterClockFault is the age that the values of a control must reach if a fault has changed a clock.
const minAgeAfterClockFault = time.Minute

// question asks a control whether a pair has a habit that begins as early as what the test has seen.
type question struct {
	Kind   habit  `json:"kind"`
	Change string `json:"change"`
	Read   string `json:"read"`
	// Before counts the changes up to the value in question, and Newer those from it until it was missed. Both are for
	// the request that was sent most often, because a control sends all equally often.
	Before int `json:"before,omitempty"`
	Newer  int `json:"newer,omitempty"`
	// Age is the age of the value when it was missed, and Elapsed is the duration of the test until then. Elapsed is 0 if
	// time cannot be the reason, because older values were still there.
	Age     time.Duration `json:"age,omitempty"`
	Elapsed time.Duration `json:"elapsed,omitempty"`
	// Reads counts the reads of the value, and WasMissed is true if one of them had lacked it. A read may use a value up,
	// and a cache may keep its answer.
	Reads     int  `json:"reads,omitempty"`
	WasMissed bool `json:"wasMissed,omitempty"`
	// AreOldest is true if exactly the oldest values were missing, so that a cleanup at an election may be the reason.
	AreOldest bool `json:"areOldest,omitempty"`
}

// ask records a guess about the pair with a question for the control, and returns the ID of the observation.
func (a *audit) ask(guess grounds.Excuse, subject, detail string, q question) string {
	q.Change = a.pair.Change.Name
	q.Read = a.pair.Read.Name
	// A struct of texts and numbers can always be encoded.
	text, _ := json.Marshal(q)
	return a.AskControl(guess, subject, detail, string(text))
}

// A control gets a quarter more changes and time than the test had, and a little more, because neither run is exact.
func withMoreChanges(count int) int              { return count + count/4 + 8 }
func withMoreTime(d time.Duration) time.Duration { return d + d/4 + showTime/2 }
