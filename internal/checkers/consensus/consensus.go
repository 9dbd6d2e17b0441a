// Package consensus checks that the nodes agree with each other, by what their statuses, logs and traces say.
//
// [Leaders] demands one leader in a term, [Votes] one vote, [AppliedEntries] one entry at an index, and [Agreement] one
// state after the same change. Each judges the Raft groups of a system separately.
package consensus
