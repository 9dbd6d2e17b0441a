// Package rqlite tests rqlite, SQLite over hashicorp/raft: any release of version 8 that Go's module proxy
// serves. system.yaml describes nodes and clients.
package rqlite

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/systems/release"
	"github.com/capsize-raft/capsize/systems"
)

//go:embed system.yaml
var file []byte

// Release is the default release.
const Release = "v8.43.4"

const (
	program = "rqlited"
	module  = "github.com/rqlite/rqlite/v8"
)

// Options select the rqlite to run.
type Options struct {
	Binary  string // path of the program; empty: build Version
	Version string // a release, or the absolute path of a working copy; the default is Release
	// Settings are NAME=VALUE, separated by spaces, for the key vary of the system's file.
	Settings string
	// Builder builds Version.
	Builder release.Builder
}

// Spec returns the description of the system.
func Spec() (*command.Spec, error) { return command.Parse("rqlite", file, ".") }

// New builds the program. The first build of a version takes some minutes, and a C compiler for SQLite.
func New(ctx context.Context, options Options) (systems.System, error) {
	spec, err := Spec()
	if err == nil {
		err = spec.Set(strings.Fields(options.Settings))
	}
	if err != nil {
		return nil, err
	}
	path := options.Binary
	if path == "" {
		if path, err = options.Builder.Build(ctx, source(options.Version)); err != nil {
			return nil, err
		}
	}
	spec.Files = []command.File{{From: path, To: program}}
	return command.New(ctx, spec)
}

// source returns the source of a release; the default is [Release].
func source(version string) release.Source {
	version = cmp.Or(version, Release)
	return release.Source{Name: program, Module: module, Version: version, Package: module + "/cmd/rqlited", C: true}
}

var versionForm = lazy.Compile(`^v8\.\d+\.\d+$`)

// ValidVersion returns an error if a version is not a release or a working copy that can be built.
func ValidVersion(version string) error {
	if workcopy.Is(version) {
		return workcopy.Check(version, module)
	}
	if !versionForm.MatchString(version) {
		return fmt.Errorf("want a release of rqlite 8, such as %s, or a directory", Release)
	}
	return nil
}
