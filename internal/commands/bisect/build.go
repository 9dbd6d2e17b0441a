package bisect

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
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
	// redirections keep the builds out of the user's build directories. isSettled is true once a build has shown whether
	// the install command works with them.
	redirections []redirection
	isSettled    bool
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

// build builds the commit in the work tree. If the first build works only with the user's build directories, all
// commits share them.
func (b *builder) build(ctx context.Context, choice fileChoice) error {
	file := b.failure.file
	if b.isSettled || file == nil || len(file.Install) == 0 {
		return b.buildOnce(ctx, choice)
	}
	dir := b.toTree.apply(file.Directory)
	b.redirections = sharedCargoDirs(ctx, b.tree, dir)
	err := b.buildOnce(ctx, choice)
	if len(b.redirections) > 0 && (err != nil || b.bypassesRedirections(dir)) {
		shared := b.redirections[0].from
		b.redirections = nil
		err = b.buildOnce(ctx, choice)
		if err == nil {
			b.tree.note("the install command needs the build directory " + shared + ", which now has the results of other " +
				"commits: Capsize notices that, but run cargo clean before a build of your own")
		}
	}
	b.isSettled = err == nil
	return err
}

// bypassesRedirections reports whether a file for the nodes has come from a shared build directory.
func (b *builder) bypassesRedirections(dir string) bool {
	for _, file := range b.failure.file.Files {
		path := file.From
		for _, m := range b.moves() {
			path = m.apply(path)
		}
		for _, r := range b.redirections {
			if r.isBypassedBy(workcopy.Locate(dir, path)) {
				return true
			}
		}
	}
	return false
}

// moves returns the replacements of the paths in a system file. A build directory may lie within the checkout, so the
// redirections come first.
func (b *builder) moves() []move {
	return append(lists.Map(b.redirections, func(r redirection) move { return r.move }), b.toTree)
}

func (b *builder) buildOnce(ctx context.Context, choice fileChoice) (err error) {
	if b.failure.file != nil {
		b.systemFile, err = b.writeSystemFile(choice)
		if err != nil {
			return err
		}
	}
	if err := b.tree.handOver(ctx); err != nil {
		return err
	}
	_, err = harness.RunOptions{Session: b.tree.session}.Describe(ctx, b.inTree(b.failure.Test).Plan)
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
	moves := append([]move{{file.CopyOf.File, path}}, b.moves()...)
	variables := lists.Map(b.redirections, func(r redirection) string { return r.variable + "=" + r.to })
	return path, writeMoved(path, text, moves, variables)
}
