package journal

import "slices"

// NameChange lists the directories that are involved when a file is created, removed or renamed. D is the type that
// identifies a directory, and its zero value means that a field does not apply.
type NameChange[D comparable] struct {
	// In is the directory that has gained or lost the name.
	In D
	// From is the directory that contained the file before a rename.
	From D
	// Created identifies the new file, which matters only if it is a directory.
	Created D
	// Removed identifies the removed or replaced file, which matters only if it is a directory.
	Removed D
}

// DirectorySync decides which changes to names an fsync of a directory saves, on a file system that promises no more
// than POSIX. It saves the changes in that directory, and the changes that they depend on. If it saves a move between
// two directories, or the removal of one from the other, it also saves the creation of both and all earlier changes in
// them. Otherwise a file that was durable in one directory could end up in neither.
type DirectorySync[D comparable] struct {
	// saved holds the directories whose entries the fsync makes durable.
	saved map[D]bool
	// needed holds the directories whose own creation must become durable too.
	needed map[D]bool
}

// NewDirectorySync returns a DirectorySync for one fsync of dir.
func NewDirectorySync[D comparable](dir D) DirectorySync[D] {
	return DirectorySync[D]{saved: map[D]bool{dir: true}, needed: make(map[D]bool)}
}

// Saves reports whether the fsync saves a change. The caller must pass the changes that precede the fsync from the
// newest to the oldest, because a later change decides whether an earlier one is needed.
func (s DirectorySync[D]) Saves(c NameChange[D]) bool {
	var none D
	involved := []D{c.In}
	for _, dir := range []D{c.From, c.Removed} {
		if dir != none && dir != c.In {
			involved = append(involved, dir)
		}
	}
	isNeeded := s.needed[c.Created]
	if !isNeeded && !slices.ContainsFunc(involved, func(dir D) bool { return s.saved[dir] }) {
		return false
	}
	if isNeeded || len(involved) > 1 {
		for _, dir := range involved {
			s.saved[dir] = true
			s.needed[dir] = true
		}
	}
	return true
}
