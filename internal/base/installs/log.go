package installs

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// A record describes the builds of one source in one checkout.
type record struct {
	// Root is the directory of the checkout.
	Root   string
	Commit string
	// Modified has the tracked files that differ from the commit, relative to Root.
	Modified []string
	// Source is a digest of the commit and of the changes to it.
	Source string
	// Began is when the last build began, and Finished is when the last successful one ended.
	Began, Finished time.Time
	// Programs has the digests of what the last successful build has given.
	Programs map[string]string
}

// lastActive returns the latest time at which a build is known to have written its results.
func (r record) lastActive() time.Time {
	if r.Finished.After(r.Began) {
		return r.Finished
	}
	return r.Began
}

// maxRecords bounds the records of one system. A bisection adds one for each commit that it builds.
const maxRecords = 200

// A buildLog has the records of one system, with the newest first. Each record is a file of its own, so that
// concurrent commands need no lock. Errors are ignored, because a test must be possible without a cache directory, and
// a bisection is not.
type buildLog struct {
	dir     string
	records []record
}

func openLog(cache, system string) *buildLog {
	log := &buildLog{dir: filepath.Join(cache, "installs", digestOf(system))}
	entries, _ := os.ReadDir(log.dir)
	for _, entry := range entries {
		var r record
		text, err := os.ReadFile(filepath.Join(log.dir, entry.Name()))
		if err == nil && json.Unmarshal(text, &r) == nil {
			log.records = append(log.records, r)
		}
	}
	slices.SortFunc(log.records, func(a, b record) int { return b.lastActive().Compare(a.lastActive()) })
	for len(log.records) > maxRecords {
		last := len(log.records) - 1
		_ = os.Remove(log.pathOf(log.records[last]))
		log.records = log.records[:last]
	}
	return log
}

func (l *buildLog) pathOf(r record) string {
	return filepath.Join(l.dir, digestOf(r.Root+"\x00"+r.Source)+".json")
}

// builtElsewhereSince returns the builds of other checkouts after the last successful build of one.
func (l *buildLog) builtElsewhereSince(root string) []record {
	var since time.Time
	for _, r := range l.records {
		if r.Root == root && r.Finished.After(since) {
			since = r.Finished
		}
	}
	return lists.Filter(l.records, func(r record) bool { return r.Root != root && r.lastActive().After(since) })
}

// earlier returns the stored record of the same checkout and source, or else the given one.
func (l *buildLog) earlier(r record) record {
	for _, stored := range l.records {
		if stored.Root == r.Root && stored.Source == r.Source {
			return stored
		}
	}
	return r
}

// programsOf returns what the same source has given in the same checkout before.
func (l *buildLog) programsOf(r record) map[string]string { return l.earlier(r).Programs }

func (l *buildLog) begin(r record) {
	r = l.earlier(r)
	r.Began = time.Now()
	l.save(r)
}

func (l *buildLog) finish(r record) {
	r.Finished = time.Now()
	l.save(r)
}

func (l *buildLog) save(r record) {
	if os.MkdirAll(l.dir, 0o755) == nil {
		_ = files.Replace(l.pathOf(r), 0o644, func(w io.Writer) error { return json.NewEncoder(w).Encode(r) })
	}
}

func digestOf(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }

// digestsOf returns a digest for each file that can be read. The run reports the other files.
func digestsOf(paths map[string]string) map[string]string {
	digests := make(map[string]string)
	for name, path := range paths {
		if digest, err := files.Checksum(path); err == nil {
			digests[name] = digest
		}
	}
	return digests
}
