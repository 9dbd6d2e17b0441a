package rundir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
	"github.com/capsize-raft/capsize/internal/histories/messages"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Run is the evidence in a run directory, from which a verdict follows. A simulation builds one in memory, and saves it
// only if somebody will read it.
type Run struct {
	Dir      Directory // empty if the run exists only in memory
	Facts    Facts
	History  *histories.History
	Schedule schedule.Schedule // empty if the run ended before its schedule was made
	Keys     *follow.Record    // nil if the run has no script, or if its keys were not followed

	// The paths of the files that nodes left, by node. A node without such a file is absent.
	Traces, Logs, Messages, Fsyncs map[string]string
	Assertions                     map[string][]string

	Damaged map[string]checkers.Damage // the files that differ from the inventory, by path
}

// Load reads a run directory.
func Load(dir Directory) (r *Run, err error) {
	r = &Run{
		Dir: dir, Traces: make(map[string]string), Logs: make(map[string]string), Messages: make(map[string]string),
		Fsyncs: make(map[string]string),
	}
	if r.Facts, err = LoadFacts(dir); err != nil {
		return nil, err
	}
	if r.History, err = readHistory(dir, &r.Facts); err != nil {
		return nil, err
	}
	// A run that was killed may have no schedule, and a power failure may have emptied it.
	r.Schedule, err = schedule.Load(dir.Schedule())
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, yamlfile.ErrEmpty) {
		return nil, err
	}
	r.Keys = loadKeys(dir)
	r.Assertions = AssertionFiles(dir, r.Facts.Nodes)
	for _, node := range r.Facts.Nodes {
		if trace := tracefile.Find(dir.Node(node)); trace != "" {
			r.Traces[node] = trace
		}
		for pattern, paths := range map[string]map[string]string{
			"*.log": r.Logs, messages.File: r.Messages, FsyncsFile: r.Fsyncs,
		} {
			// The path of the directory is no pattern: it may contain brackets.
			if names, _ := fs.Glob(os.DirFS(dir.Node(node)), pattern); len(names) > 0 { // the patterns are valid
				paths[node] = filepath.Join(dir.Node(node), names[0])
			}
		}
	}
	r.upgrade()
	return r, r.findDamage()
}

// readHistory reads the history of a run. The file is empty if the checker was killed before the clients started.
func readHistory(dir Directory, facts *Facts) (*histories.History, error) {
	if info, err := os.Stat(dir.History()); err == nil && info.Size() == 0 && facts.Ended.IsZero() {
		return &histories.History{Header: histories.Header{Run: facts.ID, Started: facts.Started}}, nil
	}
	return histories.ReadFile(dir.History())
}

// Save writes the facts, the schedule and the history of a run that was recorded in memory, and text files with the
// given lines, by their paths.
func (r *Run) Save(texts map[string][]string) error {
	if err := r.Facts.Save(r.Dir); err != nil {
		return err
	}
	if err := r.Schedule.Save(r.Dir.Schedule()); err != nil {
		return err
	}
	if err := r.saveHistory(); err != nil {
		return err
	}
	if err := SaveKeys(r.Dir, r.Keys); err != nil {
		return err
	}
	for path, lines := range texts {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return fmt.Errorf("write %s: %w", path, err)
		}
		if err := files.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n")); err != nil {
			return err
		}
	}
	return nil
}

func (r *Run) saveHistory() error {
	file, err := os.Create(r.Dir.History())
	if err != nil {
		return fmt.Errorf("write the history: %w", err)
	}
	out, err := histories.NewWriter(file, r.History.Header)
	for i := 0; i < len(r.History.Events) && err == nil; i++ {
		err = out.Write(&r.History.Events[i])
	}
	if err == nil {
		err = out.Flush()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("write %s: %w", r.Dir.History(), err)
	}
	return nil
}

const keysFile = "keys.json"

// SaveKeys writes the record of the keys of a script, unless it is nil.
func SaveKeys(dir Directory, record *follow.Record) error {
	if record == nil {
		return nil
	}
	return WriteJSON(filepath.Join(string(dir), keysFile), record)
}

// loadKeys reads the record of the keys of a script. No verdict depends on it, so a missing or damaged one is nil.
func loadKeys(dir Directory) *follow.Record {
	record := new(follow.Record)
	if err := ReadJSON(filepath.Join(string(dir), keysFile), record); err != nil {
		return nil
	}
	return record
}

// AssertionFiles returns the files with assertions in a run directory, by node, in the order of the processes.
func AssertionFiles(dir Directory, nodes []string) map[string][]string {
	files := make(map[string][]string)
	for _, node := range nodes {
		_ = EachAssertionsFile(func(suffix string) error {
			file := filepath.Join(dir.Node(node), AssertionsFile+suffix)
			_, err := os.Stat(file)
			if err == nil {
				files[node] = append(files[node], file)
			}
			return err
		})
	}
	return files
}

// EachAssertionsFile calls do with the suffixes of the names, the oldest first, until do reports that a file does not
// exist. The last process may have written none.
func EachAssertionsFile(do func(suffix string) error) error {
	for n := 1; ; n++ {
		err := do(fmt.Sprintf(".%d", n))
		if errors.Is(err, fs.ErrNotExist) {
			break
		}
		if err != nil {
			return err
		}
	}
	if err := do(""); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
