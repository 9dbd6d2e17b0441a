package follow

import (
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// Copy is a file that appeared with keys which the node had stored before, as a snapshot does. A log that is written
// anew, for example to remove a conflicting tail, is a copy too. So is a file that was emptied and then got such keys,
// so a copy need not be a new file.
type Copy struct {
	// Fresh are the keys that the node had never stored before. A snapshot that the node has received has some, and one
	// that it has taken itself has none.
	Fresh keyscan.Keys
	File  int // as in [Change]
	// The file appeared between After and By.
	After, By time.Duration
}

// copyTime is the time within which the first keys of a file count as one write, unless it is synced before.
const copyTime = 10 * time.Millisecond

// birth is the first content of a file.
type birth struct {
	file      int
	after, by time.Duration
	fresh     []Key
	repeats   bool // it has keys that are not fresh
	isOver    bool
}

// Copies returns the copies on a node in the order of their appearance. It returns none for a node that has never added
// a key to an existing file, because each write of such a node makes a copy.
func (r *Record) Copies(node string) (copies []Copy) {
	var births []*birth
	ever := make(map[Key]bool)
	counts := make(map[int]int) // of the keys in each file
	latest := make(map[int]*birth)
	appends := false
	for _, c := range r.node(node).Changes {
		if c.Kind == Stored && counts[c.File] <= 0 {
			b := &birth{file: c.File, after: c.After, by: c.By}
			if !c.Old || latest[c.File] != nil { // the file of a state machine gets its first keys after the log
				births = append(births, b)
			}
			latest[c.File] = b
		}
		b := latest[c.File]
		if b == nil {
			continue
		}
		b.isOver = b.isOver || c.Kind != Stored || c.By > b.by+copyTime
		fresh, count := addAll(ever, c.Keys)
		switch {
		case c.Kind == Gone:
			counts[c.File] -= count
		case c.Kind == Stored && b.isOver:
			counts[c.File] += count
			appends = appends || len(fresh) > 0
		case c.Kind == Stored:
			counts[c.File] += count
			b.fresh = append(b.fresh, fresh...)
			b.repeats = b.repeats || len(fresh) < count
		}
	}
	for _, b := range births {
		if b.repeats && appends {
			copies = append(copies, Copy{Fresh: keyscan.KeysOf(b.fresh...), File: b.file, After: b.after, By: b.by})
		}
	}
	return copies
}

// addAll adds keys to a set. It returns those that were new, and the number of all.
func addAll(set map[Key]bool, keys keyscan.Keys) (fresh []Key, count int) {
	for key := range keys.All() {
		count++
		if !set[key] {
			fresh = append(fresh, key)
		}
		set[key] = true
	}
	return fresh, count
}
