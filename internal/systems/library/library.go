// Package library tests Raft libraries. For each library Capsize has a small key-value store that is built on
// it: a Go module of its own in systems/<name>/node, with a YAML file like that of any other system. The
// nodes share the package store.
package library

import (
	"context"
	_ "embed"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/systems/release"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// Library is a library under test.
type Library struct {
	Name   string // of the system
	Module string // such as github.com/hashicorp/raft
	Node   string // directory of the node's module in Capsize's source tree
	File   []byte // system.yaml; store.yaml is appended to it
	// Release is the default release, which the go.mod of the node requires.
	Release string
	// GroupsFile has the keys that replace those of the other files if a node has several Raft groups.
	GroupsFile []byte
	// Habits are those that only this node has, or that have other values in it.
	Habits Habits
	// SingleChanges and Demotes: see [systems.Capabilities].
	SingleChanges, Demotes bool
	// WithoutLeaderLine matches the versions that do not log the leader-line of File. It may be nil.
	WithoutLeaderLine *regexp.Regexp
	// ReleaseOf returns the release whose API a working copy has, or "" for that of the node's go.mod. It may be nil.
	ReleaseOf func(dir string) string
	// Companions returns the other modules of the node whose versions must change for a release, each as PATH@VERSION.
	// It may be nil.
	Companions func(release string) []string
}

//go:embed store.yaml
var storeFile []byte

// Options select the node to run.
type Options struct {
	Source  string // directory of Capsize's source tree
	Binary  string // path of a built node; empty: build it
	Version string // of the library, such as v1.7.3, or the absolute path of its source; empty: the default
	// Settings are NAME=VALUE, separated by spaces, for the key vary of the system's file and for its [Habits].
	Settings string
	Groups   int // the number of Raft groups, if the library has a GroupsFile; 0 means 1
	// Builder builds the node.
	Builder release.Builder
	// HookOpenBugs builds the library with hooks that recognize the causes of its open bugs.
	HookOpenBugs bool
}

// Spec returns the description of the system.
func (l Library) Spec() (*command.Spec, error) {
	return command.ParseTested(l.Name, slices.Concat(l.File, storeFile), ".")
}

const maxGroups = 10_000

// Groups returns the Raft groups of nodes with [Options].Groups: 1, 2, 3 … The nodes assign keys to them.
func (l Library) Groups(count int) (groups systems.Groups) {
	if l.GroupsFile != nil {
		groups.Max = maxGroups
	}
	if count < 2 || count > groups.Max {
		return groups
	}
	for i := range count {
		groups.Names = append(groups.Names, strconv.Itoa(i+1))
	}
	groups.Of = func(key string) string { return groups.Names[crc32.ChecksumIEEE([]byte(key))%uint32(count)] }
	return groups
}

// specWithGroups returns the description of nodes with [Options].Groups.
func (l Library) specWithGroups(count int) (*command.Spec, error) {
	spec, err := l.Spec()
	if err != nil || count < 2 {
		return spec, err
	}
	if l.GroupsFile == nil {
		return nil, fmt.Errorf("%s has only one Raft group", l.Name)
	}
	if err := yaml.Unmarshal(l.GroupsFile, spec); err != nil {
		return nil, err
	}
	return spec, spec.SetGroups(count)
}

// New builds the node, unless options name one, and returns the system.
func (l Library) New(ctx context.Context, options Options) (systems.System, error) {
	habits, settings := l.separateHabits(strings.Fields(options.Settings))
	spec, err := l.specOf(options.Groups, settings)
	if err != nil {
		return nil, err
	}
	path := options.Binary
	if path == "" {
		node := l.node(options.Source, options.Version)
		node.HookOpenBugs = options.HookOpenBugs
		path, err = options.Builder.BuildNode(ctx, node)
		if err != nil {
			return nil, err
		}
	}
	spec.Files = []command.File{{From: path, To: "node"}}
	return l.newSystem(ctx, spec, options.Version, habits)
}

// Source returns the source of the node with a version of the library. root is the directory of Capsize's source tree.
func (l Library) Source(ctx context.Context, root, version string) (systems.Source, error) {
	return l.node(root, version).Source(ctx)
}

// Simulated returns the system in virtual time: see [systems.Simulated].
func (l Library) Simulated(setup systems.Setup) (systems.System, systems.Groups, error) {
	habits, settings := l.separateHabits(setup.Settings)
	spec, err := l.specOf(setup.Groups, settings)
	if err != nil {
		return nil, systems.Groups{}, err
	}
	system, err := l.newSystem(context.Background(), spec, setup.Version, habits)
	return system, l.Groups(setup.Groups), err
}

func (l Library) node(root, version string) release.Node {
	node := release.Node{Name: l.Name, Dir: filepath.Join(root, filepath.FromSlash(l.Node)), Module: l.Module}
	switch {
	case workcopy.Is(version):
		node.WorkingCopy = version
		if l.ReleaseOf != nil {
			node.Version = l.ReleaseOf(version)
		}
	case version != l.Release: // A saved plan names the default release, and must get the same program.
		node.Version = version
	}
	if node.Version != "" && l.Companions != nil {
		node.Companions = l.Companions(node.Version)
	}
	return node
}

// specOf returns the description of nodes with a number of groups and with settings.
func (l Library) specOf(groups int, settings []string) (*command.Spec, error) {
	spec, err := l.specWithGroups(groups)
	if err != nil {
		return nil, err
	}
	return spec, spec.Set(settings)
}

func (l Library) newSystem(
	ctx context.Context, spec *command.Spec, version string, habits []string,
) (systems.System, error) {
	described, err := command.New(ctx, spec)
	if err != nil {
		return nil, err
	}
	return &system{
		System: described, library: l, version: version, habits: habits, web: web.New(),
		joined: make(map[string]addition),
	}, nil
}
