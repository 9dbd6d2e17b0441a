package virtual

import (
	"errors"
	"maps"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/instrument/edit"
	"github.com/capsize-raft/capsize/internal/instrument/openbugs"
	"github.com/capsize-raft/capsize/internal/virtual/libraries"
	"github.com/capsize-raft/capsize/internal/virtual/rewrite"
)

// compileHooked compiles the copies in a directory with hooks in the Raft libraries of the nodes. If that fails, as it
// may for a fork of a library, it leaves out the hooks for open bugs, and then the others. The notes say what is lost.
func compileHooked(dir string, node *rewrite.Program, compile func() error) (notes []string, err error) {
	// Of two hooks at one place the first one runs first, so the damage at which a node is stopped is not recorded.
	notes, undo, err := hookOpenBugs(dir, node)
	if err != nil {
		return nil, err
	}
	unobserved, isObserved, err := compileObserved(dir, node, compile)
	if err != nil && undo != nil {
		notes = []string{openbugs.Unrecognized("the Raft library", hookError(err))}
		if err := undo(); err != nil {
			return nil, err
		}
		unobserved, isObserved, err = compileObserved(dir, node, compile)
	}
	if err != nil && isObserved {
		unobserved = append(unobserved, libraries.Unobserved("the Raft library", hookError(err)))
		err = compile()
	}
	return slices.Concat(unobserved, notes), err
}

// hookOpenBugs is like [libraries.Hook] for the causes of open bugs.
func hookOpenBugs(dir string, node *rewrite.Program) (notes []string, undo func() error, err error) {
	files := make(edit.Files)
	for _, p := range openbugs.Packages() {
		if version, linked := node.VersionOf(p.ImportPath()); linked {
			hooked, misfits := p.Hook(filepath.Join(dir, p.ImportPath()), version)
			maps.Copy(files, hooked)
			notes = append(notes, misfits...)
		}
	}
	undo, err = files.Write()
	return notes, undo, err
}

// compileObserved compiles with the hooks for Raft's invariants, if a library has any. A failure removes them.
func compileObserved(dir string, node *rewrite.Program, compile func() error) (notes []string, hooked bool, err error) {
	notes, undo, err := libraries.Hook(dir, node.VersionOf)
	if err != nil {
		return nil, false, err
	}
	err = compile()
	if err != nil && undo != nil {
		err = errors.Join(err, undo())
	}
	return notes, undo != nil, err
}

// compilerMessage matches an error of the compiler, without its position, which may be in the file of the hooks.
var compilerMessage = lazy.Compile(`\.go:\d+(?::\d+)?: (.*)`)

func hookError(ofCompiler error) error {
	cause := "the code that Capsize adds does not compile there"
	if match := compilerMessage.FindStringSubmatch(ofCompiler.Error()); match != nil {
		cause += " (" + match[1] + ")"
	}
	return errors.New(cause)
}
