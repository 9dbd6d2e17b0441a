package draft

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/commands/draft/compose"
	"github.com/capsize-raft/capsize/internal/commands/draft/pattern"
)

// setting is a variable, a flag with its values, or a configuration file.
type setting struct {
	name string
	// texts has the text of each node, which is empty if the node lacks the setting. The text of a variable or a flag
	// includes its name.
	texts []string
}

// label returns the name of the setting for a sentence. The words before the first flag have no name.
func (s setting) label() string { return cmp.Or(s.name, "the command") }

// variablesOf returns the variables that any of the nodes has.
func variablesOf(nodes []compose.Service) (variables []setting) {
	all := make(map[string]string)
	for _, node := range nodes {
		maps.Copy(all, node.Env)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		variable := setting{name, make([]string, len(nodes))}
		for i, node := range nodes {
			if value, isSet := node.Env[name]; isSet {
				variable.texts[i] = name + "=" + value
			}
		}
		variables = append(variables, variable)
	}
	return variables
}

// argumentsOf aligns the command lines of the nodes by their flags, so that a flag that only some nodes have does not
// hide what the others have in common. Each node keeps the order of its arguments.
func argumentsOf(nodes []compose.Service) (aligned []setting) {
	for i, node := range nodes {
		next := 0
		for _, group := range groupByFlags(slices.Concat(node.Entrypoint, node.Command)) {
			name := flagName.FindString(group[0])
			skipped := slices.IndexFunc(aligned[next:], func(s setting) bool { return s.name == name })
			if skipped < 0 {
				aligned = slices.Insert(aligned, next, setting{name, make([]string, len(nodes))})
			}
			next += max(0, skipped)
			aligned[next].texts[i] = strings.Join(group, pattern.Break)
			next++
		}
	}
	return aligned
}

var flagName = lazy.Compile(`^--?[A-Za-z][\w.-]*`)

// groupByFlags splits a command line before each flag, except where a flag is repeated, as for a list of peers.
func groupByFlags(argv []string) (groups [][]string) {
	for i := 0; i < len(argv); i++ {
		word := argv[i]
		name := flagName.FindString(word)
		if name != "" && name == word && i+1 < len(argv) && argv[i+1] == "" {
			// A system file omits empty arguments, so the flag would take the next one for its value.
			word += "="
			i++
		}
		last := len(groups) - 1
		if last < 0 || name != "" && name != flagName.FindString(groups[last][0]) {
			groups = append(groups, nil)
			last++
		}
		groups[last] = append(groups[last], word)
	}
	return groups
}

// These limits bound the search for templates.
const (
	maxNodes        = 25
	maxSettings     = 1000
	maxSettingBytes = 64 << 10
)

// checkSizes refuses nodes whose templates would take long to find.
func checkSizes(nodes []compose.Service) error {
	if len(nodes) > maxNodes {
		return fmt.Errorf("it has more than %d nodes, which is the limit", maxNodes)
	}
	for _, node := range nodes {
		values := slices.Concat(node.Entrypoint, node.Command, slices.Collect(maps.Values(node.Env)))
		if len(values)+len(node.Mounts)+len(node.Ports) > maxSettings || len(strings.Join(values, "")) > maxSettingBytes {
			return fmt.Errorf("the service %s has more than %d arguments, variables, volumes and ports, or more than "+
				"%d KiB of them, which is the limit", node.Name, maxSettings, maxSettingBytes>>10)
		}
	}
	return nil
}
