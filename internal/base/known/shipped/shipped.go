// Package shipped has the known findings of the built-in systems, which are the open bugs in docs/real-bugs.md.
//
// The entries of the libraries name causes, whose conditions are in package openbugs. Nearly all have the kind outage,
// whatever their bug would do, because a node is stopped before it does lasting damage.
package shipped

import (
	"embed"
	"regexp"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/capsize-raft/capsize/internal/base/known"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

//go:embed *.yaml
var files embed.FS

// file has the open bugs of a system.
type file struct {
	Release string // that has them
	Known   known.List
	// FormerLines has an example of each line that the node of an earlier release of Capsize logged for a cause.
	FormerLines map[string]string `yaml:"former-lines"`
}

var bySystem = sync.OnceValue(func() map[string]file {
	all := make(map[string]file)
	names, _ := files.ReadDir(".") // it is embedded, like its files
	for _, name := range names {
		text, _ := files.ReadFile(name.Name())
		var f file
		if err := yaml.Unmarshal(text, &f); err != nil {
			panic(err)
		}
		all[strings.TrimSuffix(name.Name(), ".yaml")] = f
	}
	return all
})

// Of returns the entries of a system, or nil if it has none. The caller must not change them.
func Of(system string) known.List { return bySystem()[system].Known }

// OfLibraries returns the entries of all Raft libraries, which also apply to a program that uses one.
func OfLibraries() known.List {
	return slices.Concat(Of("hashicorp-raft"), Of("etcd-raft"), Of("dragonboat"))
}

// Release returns the release of a system whose bugs the entries describe.
func Release(system string) string { return bySystem()[system].Release }

// Has reports whether Capsize, and not the user, has chosen the condition of an entry.
func Has(entry known.Entry) bool {
	for _, f := range bySystem() {
		if slices.Contains(f.Known, entry) {
			return true
		}
	}
	return entry.Cause != ""
}

// Successors returns the entries that keep a valid entry working if it waits for a line that the node no longer logs.
func Successors(system string, entry known.Entry) known.List {
	if entry.Log == "" {
		return nil
	}
	pattern := regexp.MustCompile(entry.Log)
	isAwaited := make(map[string]bool)
	for line, cause := range bySystem()[system].FormerLines {
		// A single word of such a line, such as "snapshot", is probably meant for a line of the library.
		if 3*len(pattern.FindString(line)) >= len(line) {
			isAwaited[cause] = true
		}
	}
	return lists.Filter(Of(system), func(e known.Entry) bool { return isAwaited[e.Cause] })
}
