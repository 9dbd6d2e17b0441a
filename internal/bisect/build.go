package bisect

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A fileChoice says which system file a commit is built and tested with.
type fileChoice int

const (
	// fileOfRun is the copy that the failed run has saved. It comes first, because a commit that only makes the file
	// promise more would otherwise be blamed for an older bug.
	fileOfRun fileChoice = iota
	// fileOfCommit is the file that the commit has at the same path.
	fileOfCommit
)

// A builder builds commits in the work tree.
type builder struct {
	failure *failure
	tree    *workTree
	// toTree leads from the checkout that the run has tested to the work tree.
	toTree move
	// prefersOwnFiles reverses the order of the choices.
	prefersOwnFiles bool
	// builds counts the builds. Each gets a system file with a new name, because package harness caches what it has read.
	builds int
	// systemFile is the file of the last build, if the system has one.
	systemFile string
}

// ownFile returns the system file of the commit in the work tree, or "" if it has none that differs from the run's.
func (b *builder) ownFile() string {
	if b.failure.file == nil {
		return ""
	}
	origin := b.failure.file.CopyOf
	origin.File = b.toTree.apply(origin.File)
	if !files.IsBelow(origin.File, b.tree.root) || !origin.HasChanged() {
		return ""
	}
	return origin.File
}

// choices returns the system files to try for the commit in the work tree, in order.
func (b *builder) choices() []fileChoice {
	if b.ownFile() == "" {
		return []fileChoice{fileOfRun}
	}
	choices := []fileChoice{fileOfRun, fileOfCommit}
	if b.prefersOwnFiles {
		slices.Reverse(choices)
	}
	return choices
}

// build builds the commit in the work tree.
func (b *builder) build(ctx context.Context, choice fileChoice) (err error) {
	if b.failure.file != nil {
		b.systemFile, err = b.writeSystemFile(choice)
		if err != nil {
			return err
		}
	}
	if err := b.tree.handOver(ctx); err != nil {
		return err
	}
	_, err = harness.Describe(ctx, b.inTree(b.failure.Test).Plan)
	return err
}

// inTree turns a test of the run's checkout into one of the commit that was built last.
func (b *builder) inTree(test trial.Test) *trial.Test {
	plan := &test.Plan
	plan.Name = "bisect"
	plan.Runs = filepath.Join(b.tree.temporary.Path, "runs")
	plan.Hold = 0
	plan.KeepData = false
	plan.SystemFile = b.systemFile
	plan.SystemVersion = b.toTree.apply(plan.SystemVersion)
	plan.NodeArgs = lists.Map(plan.NodeArgs, b.toTree.apply)
	plan.NodeEnv = lists.Map(plan.NodeEnv, b.toTree.apply)
	if !files.Exists(plan.AgentBinary) {
		// The run comes from another machine.
		plan.AgentBinary = ""
	}
	return &test
}

// writeSystemFile writes a system file whose paths lead into the work tree, and returns its own path.
func (b *builder) writeSystemFile(choice fileChoice) (string, error) {
	b.builds++
	name := fmt.Sprintf(".capsize-bisect-%d.yaml", b.builds)
	file := b.failure.file
	dir := b.toTree.apply(file.Directory)
	text := file.text
	var err error
	if choice == fileOfCommit {
		// The relative paths of this file begin at its own directory.
		dir = filepath.Dir(b.ownFile())
		text, err = yamlfile.Read(b.ownFile())
	} else {
		toRepository := move{b.failure.checkout, b.failure.repository}
		err = file.addClient(toRepository.apply(file.Directory), dir)
	}
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, name)
	// A copy whose original is missing would be taken for that of another machine, and would test the user's checkout.
	// So the new file becomes its own original.
	return path, writeMoved(path, text, move{file.CopyOf.File, path}, b.toTree)
}
