// Package rundir reads and writes run directories, which hold everything that is known about one run. Real runs and
// both simulators use it, so the checkers and reports see the same files whatever made them. Directories that earlier
// releases wrote are upgraded as they are read.
//
// docs/results.md describes the files for users. Among the others, inventory.json has the lengths and checksums that
// reveal damaged files, digest.json has a summary for lists of runs, and keys.json says where the writes of a script
// were stored. failure.json has the symptoms that a night has joined, and the variants that earlier nights have run on
// each commit. style.css is for servers such as Jenkins, which block the styles inside a page.
package rundir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"crypto/rand"
	"encoding/hex"
	"sync/atomic"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Directory is a run directory: everything that is known about one run.
type Directory string

// The files of a run directory.
func (d Directory) Plan() string     { return filepath.Join(string(d), "plan.yaml") }
func (d Directory) Schedule() string { return filepath.Join(string(d), "schedule.yaml") }
func (d Directory) Resolved() string { return filepath.Join(string(d), "resolved.yaml") }
func (d Directory) System() string   { return filepath.Join(string(d), "system.yaml") }
func (d Directory) History() string  { return filepath.Join(string(d), "history.jsonl") }
func (d Directory) Facts() string    { return filepath.Join(string(d), "run.json") }
func (d Directory) Verdict() string  { return filepath.Join(string(d), "verdict.json") }
func (d Directory) Digest() string   { return filepath.Join(string(d), "digest.json") }
func (d Directory) Report() string   { return filepath.Join(string(d), "report.html") }
func (d Directory) Style() string    { return filepath.Join(string(d), StyleFile) }
func (d Directory) JUnit() string    { return filepath.Join(string(d), "junit.xml") }
func (d Directory) Summary() string  { return filepath.Join(string(d), "summary.md") }
func (d Directory) Pictures() string { return filepath.Join(string(d), "pictures") }

// StyleFile is the name of the style sheet beside each page.
const StyleFile = "style.css"

// A search has the directory <runs>/explore/<time>, beside those of its runs.
const (
	SearchesName = "explore"
	SearchPage   = "index.html"
	SearchRecord = "explore.json"
)

// Node returns the directory with the logs and traces of a node.
func (d Directory) Node(node string) string { return filepath.Join(string(d), "nodes", node) }

// Cluster returns the directory in which a local cluster has its hosts during the run.
func (d Directory) Cluster() string { return filepath.Join(string(d), "cluster") }

// Lock marks the directory as that of an active run until release is called or this process ends. Where the file system
// has no locks, Lock has no effect.
func (d Directory) Lock() (release func()) {
	release, _ = Lock(d) // this method cannot report it
	return release
}

// FailureFile describes a failure whose test does not tell all of it. A saved regression test has it if the failure
// needs hooks. A run has it if a night has bisected its failure.
const FailureFile = "failure.json"

// Files in the directory of a node. On its host they are beside the log of the process.
const (
	AssertionsFile = "assertions.jsonl" // written by an SDK of Antithesis
	FsyncsFile     = "fsyncs.txt"       // written by the disk layer
)

// MayHaveSecrets reports whether a file of a node is one in which secrets are hidden. The others are Capsize's own
// records of offsets and times, which a secret that consists of digits would damage.
func MayHaveSecrets(path string) bool {
	return filepath.Base(path) != FsyncsFile && !strings.HasSuffix(path, logfile.ArrivalsSuffix)
}

// Create creates the directory of a run, and points the link runs/latest to it.
func Create(runs, name string, now time.Time) (Directory, error) {
	dir, err := NewTimeDirectory(runs, name, now)
	if err == nil {
		LinkLatest(runs, dir)
	}
	return Directory(dir), err
}

const directoryTime = "20060102T150405Z"

// DirectoryTime parses the name of a directory that [NewTimeDirectory] created.
func DirectoryTime(name string) (time.Time, error) {
	stamp, _, _ := strings.Cut(name, "-")
	return time.Parse(directoryTime, stamp)
}

// MakeRuns creates the directory of all runs, with a file by which Git ignores it. A directory that exists is the
// user's, and stays as it is.
func MakeRuns(runs string) error {
	runs = filepath.Clean(runs)
	if err := os.MkdirAll(filepath.Dir(runs), 0o755); err != nil {
		return err
	}
	err := os.Mkdir(runs, 0o755)
	if err != nil {
		return os.MkdirAll(runs, 0o755) // it succeeds if the directory exists
	}
	return os.WriteFile(filepath.Join(runs, ".gitignore"), []byte("# Capsize has made this directory.\n*\n"), 0o644)
}

// NewTimeDirectory creates the directory runs/<name>/<time>, with a suffix if that exists.
func NewTimeDirectory(runs, name string, now time.Time) (string, error) {
	stamp := now.UTC().Format(directoryTime)
	parent, err := filepath.Abs(filepath.Join(runs, name))
	if err != nil {
		return "", fmt.Errorf("create the run directory: %w", err)
	}
	err = MakeRuns(runs)
	if err == nil {
		err = os.MkdirAll(parent, 0o755)
	}
	if err != nil {
		return "", fmt.Errorf("create the run directory: %w (--runs selects another parent directory)", err)
	}
	for try := 1; try <= 100; try++ {
		dir := filepath.Join(parent, stamp)
		if try > 1 {
			dir = fmt.Sprintf("%s-%d", dir, try)
		}
		err := os.Mkdir(dir, 0o755)
		if err == nil {
			return dir, nil
		}
		if !errors.Is(err, fs.ErrExist) {
			return "", fmt.Errorf("create the run directory: %w (--runs selects another parent directory)", err)
		}
	}
	return "", fmt.Errorf("create the run directory: %s already has 100 runs of this second", parent)
}

// LinkLatest points the link runs/latest to a run. On a file system without symbolic links it does nothing.
func LinkLatest(runs, dir string) {
	link := filepath.Join(runs, "latest")
	if info, err := os.Lstat(link); err == nil && info.Mode()&fs.ModeSymlink == 0 {
		return
	}
	rel, err := filepath.Rel(runs, dir)
	if abs, absErr := filepath.Abs(runs); absErr == nil {
		rel, err = filepath.Rel(abs, dir)
	}
	if err != nil {
		return
	}
	_ = os.Remove(link)
	_ = os.Symlink(rel, link)
}

// WriteJSON replaces a file with the indented JSON of a result, whose secrets it masks. All results are saved by it.
func WriteJSON(path string, result any) error {
	data, err := json.MarshalIndent(mask.Record(result), "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return files.WriteFile(path, append(data, '\n'))
}

// ReadJSON decodes a file into value.
func ReadJSON(path string, value any) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, value); err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}

// ShellPath returns the absolute path of a file, quoted for a shell, so that the command works in
// every directory.
func ShellPath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	return words.Shell(path)
}

// AssertionsVariable names the file to which an SDK of Antithesis writes outside of Antithesis.
const AssertionsVariable = "ANTITHESIS_SDK_LOCAL_OUTPUT"

// IDVariable has the ID for the first run of a process. By it a night finds its own run among those of other nights.
const IDVariable = "_CAPSIZE_RUN_ID"

// NewID returns a short identifier for a run, its containers and its networks: the time and three random bytes.
func NewID(now time.Time) string {
	var b [3]byte
	_, _ = rand.Read(b[:]) // it never fails
	return now.UTC().Format("0102-150405-") + hex.EncodeToString(b[:])
}

var isIDTaken atomic.Bool

// TakeID returns the ID in [IDVariable] to its first caller, and otherwise a new one.
func TakeID(now time.Time) string {
	if given := os.Getenv(IDVariable); given != "" && !isIDTaken.Swap(true) {
		_ = os.Unsetenv(IDVariable) // it fails only for an invalid name
		return given
	}
	return NewID(now)
}
