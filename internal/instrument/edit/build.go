package edit

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Build places the hooks of some libraries, and calls compile with the resulting patch. If that fails, it leaves out
// the hooks that the errors point to, and tries again. If they point to none, it leaves out all. It returns the losses,
// and the error of a compilation without hooks.
//
// Of two hooks before one statement the earlier one runs first. At any other place the later one does.
func Build(libraries []Library, compile func(Patch) error) ([]Loss, error) {
	var p plan
	for _, l := range libraries {
		p.add(l)
	}
	for {
		p.loseDependents()
		patch := p.patch()
		err := compile(patch)
		if err == nil || len(patch.Files) == 0 {
			return patch.Losses, err
		}
		if p.loseBlamed(err.Error()) {
			continue
		}
		for _, h := range p.remaining() {
			h.cause = errNoCompilation
		}
	}
}

// plan has the hooks of all libraries of a program.
type plan struct {
	hooks   []*placedHook
	sources []*source
}

func (p *plan) remaining() []*placedHook {
	return lists.Filter(p.hooks, func(h *placedHook) bool { return h.cause == nil })
}

func (p *plan) loseDependents() {
	for _, h := range p.remaining() {
		for _, needed := range p.hooks {
			if needed.cause != nil && needed.library == h.library && slices.Contains(h.Needs, needed.Check) {
				h.cause = fmt.Errorf("it needs the check of %s", needed.Check)
			}
		}
	}
}

var errNoCompilation = errors.New("the code that Capsize adds does not compile there")

// compilerMessage matches the file, the line and the text of an error.
var compilerMessage = lazy.Compile(`(capsize\.[\w.]+\.go):(\d+)(?::\d+)?: (.*)`)

// loseBlamed reports whether the output of a compiler points to a remaining hook.
func (p *plan) loseBlamed(output string) (isBlamed bool) {
	for _, match := range compilerMessage.FindAllStringSubmatch(output, -1) {
		line, _ := strconv.Atoi(match[2]) // It has only digits.
		for _, h := range p.remaining() {
			isInSource := func(d *declaration) bool { return path.Base(d.in.path) == match[1] && d.hasLine(line) }
			if h.fileName() == match[1] || slices.ContainsFunc(h.declarations, isInSource) {
				h.cause = fmt.Errorf("%w (%s)", errNoCompilation, match[3])
				isBlamed = true
			}
		}
	}
	return isBlamed
}
