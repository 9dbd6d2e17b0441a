package grounds

import "errors"

// These rows of the table of excuses are for a run that has shown a mistake in its own setup.
const (
	Mistake       = "mistake"
	MistakenStart = "mistaken-start"
)

// A mistake in one of these parts of a system file only makes Capsize misread a node, and does nothing to the node.
const (
	PartAnswers = "answers" // The rules for the answers to clients are wrong.
	PartRoles   = "roles"   // The condition that recognizes a leader is wrong.
	PartIndexes = "indexes" // A value such as an index or a revision is never found, so it counts as missing.
)

// Misreading is a mistake that is confined to [PartAnswers], [PartRoles] or [PartIndexes].
type Misreading struct {
	Part string
	Err  error
}

func (m Misreading) Error() string { return m.Err.Error() }
func (m Misreading) Unwrap() error { return m.Err }

// PartOf returns the part of a system file to which a mistake is confined, or "" if it can have any effect.
func PartOf(mistake error) string {
	misreading, _ := errors.AsType[Misreading](mistake)
	return misreading.Part
}
