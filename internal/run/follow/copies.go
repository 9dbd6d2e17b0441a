package follow

import (
	"time"

	"github.com/capsize-raft/capsize/internal/base/keyscan"
)

// Copy is a file that appeared with keys which the node had stored before, as a snapshot does. A log that is written
// anew, for example to remove a conflicting tail, is a copy too.
type Copy struct {
	// Fresh are the keys that the node had never stored before. A snapshot that the node has received has some, and one
	// that it has taken itself has none.
	Fresh keyscan.Keys
	// The file appeared between After and By.
	After, By time.Duration
}

// Copies returns the copies on a node in the order of their appearance. It returns none for a node that has never added
// a key to an existing file, because each write of such a node makes a copy.
func (r *Record) Copies(node string) (copies []Copy) {
	ever := make(map[Key]bool)
	counts := make(map[int]int)             // of the keys in each file
	replaced := make(map[int]time.Duration) // when each file was last replaced
	appends := false
	for _, c := range r.node(node).Changes {
		switch c.Kind {
		case Replaced:
			replaced[c.File] = c.By
			copies = append(copies, Copy{After: c.After, By: c.By})
		case Gone:
			for range c.Keys.All() {
				counts[c.File]--
			}
		case Stored:
			fresh, count := addAll(ever, c.Keys)
			at, wasReplaced := replaced[c.File]
			switch {
			case wasReplaced && at == c.By:
				copies[len(copies)-1].Fresh = keyscan.KeysOf(fresh...)
			case counts[c.File] > 0:
				appends = true
			case len(fresh) < count:
				copies = append(copies, Copy{Fresh: keyscan.KeysOf(fresh...), After: c.After, By: c.By})
			}
			counts[c.File] += count
		}
	}
	if !appends {
		return nil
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
