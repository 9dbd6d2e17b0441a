package overlay

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// tested lists one toolchain for each release of Go that the edits support, with the oldest first.
var tested = []string{"go1.26.8", "go1.27.5"}

// toolchain is an installation of Go, as go env describes it.
type toolchain struct {
	GOROOT, GOVERSION, GOMODCACHE, GOTOOLCHAIN string

	// selected is true if Capsize has chosen this toolchain in place of the one that the go command would use.
	selected bool
	// texts holds the files of the overlay, by their path in the standard library.
	texts map[string][]byte
}

// findToolchain returns the toolchain that the go command uses in a directory. If the edits do not fit that one, it
// returns the nearest one that was tested, which the go command may have to download.
func findToolchain(ctx context.Context, dir string) (*toolchain, error) {
	usual, err := describeToolchain(ctx, dir)
	if err != nil {
		return nil, fmt.Errorf("the go command does not run: %w", err)
	}
	unsupported := usual.edit()
	if unsupported == nil {
		return usual, nil
	}
	required := requiredVersion(ctx, dir)
	name, found := nearest(releaseOf(usual.GOVERSION), required)
	if !found {
		newest := tested[len(tested)-1]
		return nil, fmt.Errorf("%w, and the module requires %s: lower the go line of its go.mod, and set GOTOOLCHAIN=%s",
			unsupported, required, newest)
	}
	if name == versionOf(usual.GOVERSION) {
		return nil, fmt.Errorf("%w: install an unchanged %s", unsupported, name)
	}
	if usual.GOTOOLCHAIN == "local" || strings.HasSuffix(usual.GOTOOLCHAIN, "path") {
		return nil, fmt.Errorf("%w, and GOTOOLCHAIN=%s forbids a download: set GOTOOLCHAIN=%s",
			unsupported, usual.GOTOOLCHAIN, name)
	}
	other, err := describeToolchain(ctx, dir, "GOTOOLCHAIN="+name)
	if err == nil {
		err = other.edit()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: install %s, because GOTOOLCHAIN=%[2]s has failed: %w", unsupported, name, err)
	}
	other.selected = true
	return other, nil
}

func describeToolchain(ctx context.Context, dir string, env ...string) (*toolchain, error) {
	out, err := goOutput(ctx, dir, env, "env", "-json", "GOROOT", "GOVERSION", "GOMODCACHE", "GOTOOLCHAIN")
	if err != nil {
		return nil, err
	}
	t := new(toolchain)
	if err := json.Unmarshal(out, t); err != nil {
		return nil, fmt.Errorf("read the output of go env: %w", err)
	}
	return t, nil
}

func (t *toolchain) edit() (err error) {
	t.texts, err = edited(os.DirFS(filepath.Join(t.GOROOT, "src")), t.GOVERSION)
	return err
}

// requiredVersion returns the highest version of Go that a main module in dir requires, such as go1.28.0. It returns ""
// if there is none.
func requiredVersion(ctx context.Context, dir string) (required string) {
	out, _ := goOutput(ctx, dir, nil, "list", "-m", "-f=go{{.GoVersion}}") // The build will report a broken module.
	for line := range strings.FieldsSeq(string(out)) {
		if version.Compare(line, required) > 0 {
			required = line
		}
	}
	return required
}

// nearest returns the tested toolchain that is closest to release and not older than required.
func nearest(release, required string) (name string, found bool) {
	allowed := lists.Filter(tested, func(name string) bool { return version.Compare(name, required) >= 0 })
	if len(allowed) == 0 {
		return "", false
	}
	at := slices.IndexFunc(allowed, func(name string) bool { return version.Compare(name, release) >= 0 })
	// A development toolchain has no release, and counts as newer than all tested ones.
	if at < 0 || release == "" {
		at = len(allowed) - 1
	}
	return allowed[at], true
}

// versionOf returns go1.26.8 for a GOVERSION such as "go1.26.8 X:jsonv2" or "go1.26.8-vendor".
func versionOf(goVersion string) string {
	name, _, _ := strings.Cut(goVersion, " ")
	name, _, _ = strings.Cut(name, "-")
	return name
}

// releaseOf returns the release to which a GOVERSION belongs, such as go1.26 for go1.26.8.
func releaseOf(goVersion string) string { return version.Lang(versionOf(goVersion)) }

// goOutput runs the go command with additional environment variables, and returns its output. If the command fails, the
// error includes what it wrote to standard error.
func goOutput(ctx context.Context, dir string, env []string, arguments ...string) ([]byte, error) {
	var complaint bytes.Buffer
	command := exec.CommandContext(ctx, "go", arguments...)
	command.Dir = dir
	command.Env = append(command.Environ(), env...)
	command.Stderr = &complaint
	out, err := command.Output()
	if err != nil && complaint.Len() > 0 {
		return nil, fmt.Errorf("%w: %s", err, bytes.TrimSpace(complaint.Bytes()))
	}
	return out, err
}
