package harness

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/systems/library"
)

// referenceSettings are flags of the reference node. The first value of each is the default, and a value that is listed
// twice is drawn twice as often.
var referenceSettings = map[string][]string{
	"tick":              {"25ms", "10ms", "5ms", "5ms", "5ms"},
	"snapshot-entries":  {"1000", "200", "20", "8", "2", "1"},
	"keep-entries":      {"500", "100", "10", "3", "1", "1"},
	"snapshot-bytes":    {"0", "0", "0", "262144"},
	"message-bytes":     {"0", "256", "4096"},
	"inflight-messages": {"0", "16"},
	"apply-bytes":       {"0", "1", "1024"},
	"uncommitted-bytes": {"0", "0", "0", "262144"},
}

func varyReference(p *Plan) (map[string][]string, error) {
	return withoutArguments(p, referenceSettings), nil
}

// withoutArguments returns settings that are flags, without those that the user passes to the nodes.
func withoutArguments(p *Plan, settings map[string][]string) map[string][]string {
	left := maps.Clone(settings)
	for _, argument := range p.NodeArgs {
		name, _, _ := strings.Cut(strings.TrimLeft(argument, "-"), "=")
		delete(left, name)
	}
	return left
}

// flagsOf returns the arguments of nodes whose settings are flags.
func flagsOf(p *Plan) []string {
	return append(lists.Map(p.Settings, func(setting string) string { return "--" + setting }), p.NodeArgs...)
}

// varyOfSpec returns the settings of a built-in system file.
func varyOfSpec(read func() (*command.Spec, error)) func(*Plan) (map[string][]string, error) {
	return func(*Plan) (map[string][]string, error) {
		spec, err := read()
		if err != nil {
			return nil, err
		}
		return spec.Vary, nil
	}
}

// varyLibrary returns the settings of the node on a library, with its habits.
func varyLibrary(l library.Library) func(*Plan) (map[string][]string, error) {
	return varyOfSpec(sync.OnceValues(func() (*command.Spec, error) {
		spec, err := l.Spec()
		if err == nil {
			maps.Copy(spec.Vary, l.AllHabits())
		}
		return spec, err
	}))
}

func (p *resolvedPlan) validateSettings() error {
	known := p.system.settings
	for _, setting := range p.Settings {
		switch name, _, ok := strings.Cut(setting, "="); {
		case !ok:
			return InvalidValue("settings", setting, "NAME=VALUE")
		case len(known) == 0:
			return InvalidValue("settings", setting, "none: "+p.system.title+" has no settings (vary in a system file)")
		case known[name] == nil:
			return InvalidValue("settings", setting, "another name; "+mistakes.ThereAre(slices.Sorted(maps.Keys(known))))
		}
	}
	return nil
}
