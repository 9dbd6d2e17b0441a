package harness

import (
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/mistakes"
	"github.com/capsize-raft/capsize/systems/command"
)

// vary returns the settings of the plan's system and their values, the default first.
func (p *Plan) vary() (map[string][]string, error) {
	system := systemsByName.get(p.System)
	if system.Vary == nil {
		return nil, nil
	}
	return system.Vary(p)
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

func varyOfFile(p *Plan) (map[string][]string, error) { return varyOfSpec(p.systemSpec)(p) }

func (p *Plan) validateSettings() error {
	for _, setting := range p.Settings {
		known, err := p.vary()
		if err != nil {
			return err
		}
		switch name, _, ok := strings.Cut(setting, "="); {
		case !ok:
			return InvalidValue("settings", setting, "NAME=VALUE")
		case len(known) == 0:
			return InvalidValue("settings", setting, "none: "+p.systemTitle()+" has no settings (vary in a system file)")
		case known[name] == nil:
			return InvalidValue("settings", setting, "another name; "+mistakes.ThereAre(slices.Sorted(maps.Keys(known))))
		}
	}
	return nil
}
