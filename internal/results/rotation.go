package results

import (
	"maps"
	"slices"
)

// Rotation says how far a series of searches has come with the rules, the stages and the disk errors, so that the next
// search can begin with those that have waited longest. A nil Rotation belongs to a search that is not part of a
// series: it has tried nothing, and records nothing.
type Rotation struct {
	// Searches is the number of the latest search, from 1.
	Searches int `json:"searches"`
	// Tried has the number of the last search that has tried each script or series of disk errors.
	Tried map[string]int `json:"tried,omitempty" mask:"-"`
	// Positions has the index of the next script in each series of disk errors.
	Positions map[string]int `json:"positions,omitempty" mask:"-"`
	// Reported has the symptoms that the next search need not shrink, because a small test shows them already.
	Reported []Symptom `json:"reported,omitempty"`
}

// Next returns a copy for the following search.
func (r *Rotation) Next() *Rotation {
	if r == nil {
		return nil
	}
	next := &Rotation{Searches: r.Searches + 1, Tried: make(map[string]int), Positions: make(map[string]int)}
	maps.Copy(next.Tried, r.Tried)
	maps.Copy(next.Positions, r.Positions)
	return next
}

// Continues reports whether the latest search has followed another one.
func (r *Rotation) Continues() bool { return r != nil && r.Searches > 1 }

// HasReported reports whether a failure has one of the symptoms in Reported.
func (r *Rotation) HasReported(f Failure) bool {
	return r != nil && slices.ContainsFunc(r.Reported, f.Symptom().resembles)
}

// LastTried returns the number of the last search that has tried something, or 0 if none has.
func (r *Rotation) LastTried(name string) int {
	if r == nil {
		return 0
	}
	return r.Tried[name]
}

// Position returns the index of the script with which a series of disk errors continues.
func (r *Rotation) Position(name string) int {
	if r == nil {
		return 0
	}
	return r.Positions[name]
}

// MarkTried records that the latest search has tried something. The Rotation must come from [Rotation.Next].
func (r *Rotation) MarkTried(name string) {
	if r != nil {
		r.Tried[name] = r.Searches
	}
}

// SetPosition records the index of the script with which a series of disk errors continues. The Rotation must come from
// [Rotation.Next].
func (r *Rotation) SetPosition(name string, position int) {
	if r != nil {
		r.Positions[name] = position
	}
}
