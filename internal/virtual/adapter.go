package virtual

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"go/token"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
	"github.com/capsize-raft/capsize/systems"
)

// adapterFunction is the name of a [systems.Simulated] in Go source. A simulator links only the adapter that it needs,
// as it is and not as a copy, so the simulator of a system file links none.
type adapterFunction struct{ importPath, name string }

// nameOf returns the name of a function, or an error if another program could not call it.
func nameOf(simulated systems.Simulated) (adapterFunction, error) {
	symbol := runtime.FuncForPC(reflect.ValueOf(simulated).Pointer()).Name()
	dot := strings.LastIndexByte(symbol, '/') + 1
	dot += strings.IndexByte(symbol[dot:], '.')     // the linker escapes the dots in the last element of a path
	importPath, _ := url.PathUnescape(symbol[:dot]) // its escapes are valid
	name := symbol[dot+1:]
	if importPath == "main" || strings.HasSuffix(importPath, "_test") || !token.IsIdentifier(name) ||
		!token.IsExported(name) {
		return adapterFunction{}, fmt.Errorf("the simulation cannot import its adapter from %s: "+
			"use an exported function of a package that is neither main nor a test", symbol)
	}
	return adapterFunction{importPath, name}, nil
}

// The module of a link has a path below the package of the adapter, so that it may import an internal one. Only a
// package below Capsize's module may import the simulator, which is why there are two packages.
const (
	linkName   = "capsize-link"
	linkSource = `package link

import adapter %q

var Simulated = adapter.%s
`
	addName   = "capsize-adapter"
	addSource = `package adapter

import (
	link %q
	simulator %q
)

func CapsizeAdd() { simulator.UseAdapter(link.Simulated) }
`
)

// write writes the packages that link the adapter below the directory of a build. It returns the import path for
// [rewrite.Options].Helpers.
func (f adapterFunction) write(dir string) (importPath string, err error) {
	link := f.importPath + "/" + linkName
	for name, text := range map[string]string{
		linkName + "/go.mod":    fmt.Sprintf("module %q\n", link),
		linkName + "/link.go":   fmt.Sprintf(linkSource, f.importPath, f.name),
		addName + "/adapter.go": fmt.Sprintf(addSource, link, simulatorPackage),
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return "", err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return "", err
		}
	}
	return protocol.CopyPrefix + addName, nil
}

// modules returns the directories that the workspace of a build needs for the adapter. The module of a user's adapter
// is looked for from the working directory, where its program was started, and then from that of the node.
func (f adapterFunction) modules(ctx context.Context, nodeDir string) ([]string, error) {
	if strings.HasPrefix(f.importPath, self.Module+"/") {
		return []string{linkName}, nil
	}
	var problems []error
	for _, dir := range []string{".", nodeDir} {
		list := exec.CommandContext(ctx, "go", "list", "-buildvcs=false", "-f={{.Module.Dir}}", "--", f.importPath)
		list.Dir = dir
		var stderr bytes.Buffer
		list.Stderr = &stderr
		out, err := list.Output()
		if err == nil {
			return []string{linkName, strings.TrimSpace(string(out))}, nil
		}
		problems = append(problems, fmt.Errorf("go list in %s: %w: %s", dir, err, bytes.TrimSpace(stderr.Bytes())))
	}
	return nil, fmt.Errorf("find the source of the adapter %s: %w", f.importPath, errors.Join(problems...))
}
