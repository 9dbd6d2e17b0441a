package journal

import "slices"

// NameChange has the directories that the creation, removal or renaming of a file involves. D identifies a directory,
// and its zero value is none.
type NameChange[D comparable] struct {
	In      D // has gained or lost the name
	From    D // had the file before a rename
	Created D // is the new file
	Removed D // is the file that was removed or replaced
}

// DirectorySync finds the changes of names that an fsync of a directory saves if the file system promises no more than
// POSIX. That includes the changes on which those of the directory depend: a move between two directories, or the
// removal of one, saves all earlier changes in both, and their creation. Otherwise a file that was durable in one of
// them might be in neither.
type DirectorySync[D comparable] struct {
	saved  map[D]bool // directories whose names are durable
	needed map[D]bool // those whose creation is durable too
}

// NewDirectorySync returns the fsync of a directory.
func NewDirectorySync[D comparable](dir D) DirectorySync[D] {
	return DirectorySync[D]{saved: map[D]bool{dir: true}, needed: make(map[D]bool)}
}

// Saves reports whether the fsync saves a change. It must get the changes before the fsync, the newest first.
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
