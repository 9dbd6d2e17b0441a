//go:build linux && amd64

package supervisor

import "time"

// A delay is long enough for the other threads to make thousands of calls, and yet shorter than any usual election
// timeout, so that it changes the order within a node more than the fate of the node.
const (
	longestDelay = int64(40 * time.Millisecond)
	// delayEvery is the mean number of stops of the chosen thread for each delay.
	delayEvery = 6
	// A thread stays chosen for episodeLength, and then no thread is delayed for episodeGap.
	episodeLength = int64(400 * time.Millisecond)
	episodeGap    = int64(600 * time.Millisecond)
)

// delays lets one thread at a time fall behind the others, which real schedulers rarely do.
type delays struct {
	until      int64 // no delay begins after this time
	victim     *thread
	episodeEnd int64
}

// consider may delay a thread that has just stopped. A busy thread is more likely to be chosen than an idle one.
func (d *delays) consider(s *supervisor, t *thread) {
	const chooseEvery = 32
	if s.now >= d.until || t.process.file == s.root.file || t.isLookingUp() {
		return
	}
	if s.now >= d.episodeEnd+episodeGap && s.order.IntN(chooseEvery) == 0 {
		d.victim = t
		d.episodeEnd = s.now + episodeLength
	}
	if t == d.victim && s.now < d.episodeEnd && s.order.IntN(delayEvery) == 0 {
		t.delayedUntil = s.now + s.order.Int64N(longestDelay)
	}
}
