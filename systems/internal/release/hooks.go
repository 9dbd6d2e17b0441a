package release

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/instrument/openbugs"
)

// compile runs a go command that builds the node. modfile is its flag for the go.mod in work.
func (n Node) compile(ctx context.Context, work *scratch.Dir, build []string, modfile string) error {
	if n.HookOpenBugs {
		overlay, err := n.hookOpenBugs(ctx, work, modfile)
		if err == nil {
			err = goSteps(ctx, work, n.Dir, [][]string{append(build, overlay)})
		}
		if err == nil {
			return nil
		}
		announce.Build(ctx, "it again without the code that detects open bugs, whose findings therefore count as new")
	}
	return goSteps(ctx, work, n.Dir, [][]string{build})
}

// hookOpenBugs returns the flag of "go build" that adds the hooks for open bugs to the libraries of a node. The source
// itself stays unchanged.
func (n Node) hookOpenBugs(ctx context.Context, work *scratch.Dir, modfile string) (flag string, err error) {
	replaced := make(map[string]string)
	for i, p := range openbugs.Packages() {
		var listed struct{ Module struct{ Dir, Version string } }
		err := goJSON(ctx, n.Dir, &listed, "list", modfile, "-mod=readonly", "-json=Module", p.ImportPath())
		if err != nil {
			continue // the node does not use it
		}
		// Go refuses to overlay a file in its cache of modules, so the module gets another path.
		root := filepath.Join(work.Path, fmt.Sprint("module", i))
		if err := os.Symlink(listed.Module.Dir, root); err != nil {
			return "", err
		}
		replace := []string{"mod", "edit", modfile, "-replace=" + p.Module + "=" + root}
		if err := goSteps(ctx, work, n.Dir, [][]string{replace}); err != nil {
			return "", err
		}
		files, notes := p.Hook(filepath.Join(root, p.Dir), listed.Module.Version)
		for _, note := range notes {
			announce.Build(ctx, "without a part of the code that Capsize adds. %s", note)
		}
		for path, text := range files {
			replaced[path] = root + "-" + filepath.Base(path)
			if err := os.WriteFile(replaced[path], text, 0o644); err != nil {
				return "", err
			}
		}
	}
	text, _ := json.Marshal(map[string]any{"Replace": replaced}) // it has only strings
	overlay := filepath.Join(work.Path, "overlay.json")
	return "-overlay=" + overlay, os.WriteFile(overlay, text, 0o644)
}
