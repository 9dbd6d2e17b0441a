package release

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/instrument/edit"
	"github.com/capsize-raft/capsize/internal/instrument/openbugs"
)

// compile runs a go command that builds the node. modfile is its flag for the go.mod in work. The hooks for open bugs
// are added by an overlay, so the source itself stays unchanged.
func (n Node) compile(ctx context.Context, work *scratch.Dir, build []string, modfile string, env []string) error {
	if !n.HookOpenBugs {
		return goBuild(ctx, work, n.Dir, build, env...)
	}
	libraries, unsupported, err := n.librariesToHook(ctx, work, modfile)
	if err != nil {
		return err
	}
	losses, err := edit.Build(libraries, func(patch edit.Patch) error {
		overlay, err := n.writeOverlay(work, libraries, patch)
		if err != nil {
			return err
		}
		return goBuild(ctx, work, n.Dir, append(build, "-overlay="+overlay), env...)
	})
	if err != nil {
		return err
	}
	for _, loss := range append(unsupported, losses...) {
		announce.Build(ctx, "without a part of the code that Capsize adds. %s", loss.Note)
	}
	return nil
}

// librariesToHook returns the libraries of the node that have hooks, and the losses of those that are not supported.
func (n Node) librariesToHook(
	ctx context.Context, work *scratch.Dir, modfile string,
) (libraries []edit.Library, unsupported []edit.Loss, err error) {
	for i, p := range openbugs.Packages() {
		var listed struct{ Module struct{ Dir, Version string } }
		err := goJSON(ctx, n.Dir, &listed, "list", modfile, "-mod=readonly", "-json=Module", p.ImportPath())
		if err != nil {
			continue // the node does not use it
		}
		// Go refuses to overlay a file in its cache of modules, so the module gets another path.
		root := filepath.Join(work.Path, fmt.Sprint("module", i))
		if err := os.Symlink(listed.Module.Dir, root); err != nil {
			return nil, nil, err
		}
		replace := []string{"mod", "edit", modfile, "-replace=" + p.Module + "=" + root}
		if err := goSteps(ctx, work, n.Dir, [][]string{replace}); err != nil {
			return nil, nil, err
		}
		l, losses := p.Library(filepath.Join(root, p.Dir), listed.Module.Version)
		unsupported = append(unsupported, losses...)
		if n.WorkingCopy != "" && p.Module == n.Module {
			l.Release = edit.Download(ctx, p.Module, listed.Module.Version, p.Dir)
		}
		if len(l.Hooks) > 0 {
			libraries = append(libraries, l)
		}
	}
	return libraries, unsupported, nil
}

// writeOverlay writes the files of a patch, and returns the path of the file that lists them for the go command.
func (n Node) writeOverlay(work *scratch.Dir, libraries []edit.Library, patch edit.Patch) (string, error) {
	texts := make(map[string][]byte)
	for path, f := range patch.Files {
		texts[path] = f.Patched()
	}
	if n.WorkingCopy != "" && len(patch.Losses) > 0 {
		// The program outlives this build, so it tells each run itself what it lacks.
		path, text := libraries[0].ReportOf(patch.Losses)
		texts[path] = text
	}
	replaced := make(map[string]string)
	for path, text := range texts {
		// The errors of the compiler name this file, and must show which added file it is.
		replaced[path] = filepath.Join(work.Path, fmt.Sprint(len(replaced), "-", filepath.Base(path)))
		if err := os.WriteFile(replaced[path], text, 0o644); err != nil {
			return "", err
		}
	}
	text, _ := json.Marshal(map[string]any{"Replace": replaced}) // it has only strings
	overlay := filepath.Join(work.Path, "overlay.json")
	return overlay, os.WriteFile(overlay, text, 0o644)
}
