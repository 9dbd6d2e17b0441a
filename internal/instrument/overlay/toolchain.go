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
	"strings"
)

// tested is the toolchain with which the edits were tested. They support only its release of Go.
const tested = "go1.27.5"

// toolchain is an installation of Go, as go env describes it.
type toolchain struct {
	GOROOT, GOVERSION, GOMODCACHE, GOTOOLCHAIN string

	// selected is true if Capsize has chosen this toolchain in place of the one that the go command would use.
	selected bool
	// texts holds the files of the overlay, by their path in the standard library.
	texts map[string][]byte
}

// findToolchain returns the toolchain that the go command uses in a directory. If the edits do not fit that one, it
// returns the one that was tested, which the go command may have to download.
func findToolchain(ctx context.Context, dir string) (*toolchain, error) {
	usual, err := describeToolchain(ctx, dir)
	if err != nil {
		return nil, fmt.Errorf("the go command does not run: %w", err)
	}
	unsupported := usual.edit()
	if unsupported == nil {
		return usual, nil
	}
	if required := requiredVersion(ctx, dir); version.Compare(required, tested) > 0 {
		return nil, fmt.Errorf("%w, and the module requires %s: lower the go line of its go.mod, and set GOTOOLCHAIN=%s",
			unsupported, required, tested)
	}
	if versionOf(usual.GOVERSION) == tested {
		return nil, fmt.Errorf("%w: install an unchanged %s", unsupported, tested)
	}
	if usual.GOTOOLCHAIN == "local" || strings.HasSuffix(usual.GOTOOLCHAIN, "path") {
		return nil, fmt.Errorf("%w, and GOTOOLCHAIN=%s forbids a download: set GOTOOLCHAIN=%s",
			unsupported, usual.GOTOOLCHAIN, tested)
	}
	other, err := describeToolchain(ctx, dir, "GOTOOLCHAIN="+tested)
	if err == nil {
		err = other.edit()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: install %s, because GOTOOLCHAIN=%[2]s has failed: %w", unsupported, tested, err)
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

// versionOf returns go1.27.5 for a GOVERSION such as "go1.27.5 X:simd" or "go1.27.5-vendor".
func versionOf(goVersion string) string {
	name, _, _ := strings.Cut(goVersion, " ")
	name, _, _ = strings.Cut(name, "-")
	return name
}

// releaseOf returns the release to which a GOVERSION belongs, such as go1.27 for go1.27.5.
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
