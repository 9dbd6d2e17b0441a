package etcd

import (
	"maps"
	"slices"
	"strings"
)

// Each setting is a flag of the nodes, and its first value is the default. A value that is listed twice is drawn twice
// as often.
var (
	settings = map[string][]string{
		"election-timeout": {"1000", "500", "200", "200", "200"}, "snapshot-count": {"100000", "100", "10"},
	}
	// settingsSince36 are further ones. With the default of the first, a node gets a snapshot only after it has missed
	// 5,000 entries.
	settingsSince36 = map[string][]string{
		"snapshot-catchup-entries":       {"5000", "100", "10", "1"},
		"compaction-batch-limit":         {"1000", "10", "2"},
		"backend-batch-interval":         {"100ms", "100ms", "5ms", "2s"},
		"strict-reconfig-check":          {"true", "false"}, // true refuses changes for 5 s after a node was absent
		"watch-progress-notify-interval": {"10m", "100ms"},
		// The assertions take a third of the time, and end a node before its clients see what a bug does.
		VerifySetting: {"all", "assert", "none", "none"},
	}
)

// Vary returns the settings of the release, each with the values to test.
func (o Options) Vary() map[string][]string {
	all := maps.Clone(settings)
	if o.Binary == "" && isAtLeast(o.Version, 6) {
		maps.Copy(all, settingsSince36)
	}
	return all
}

// FixedSettings returns the settings whose values could conflict with the arguments. etcd rejects an election timeout
// of less than five heartbeats.
func (o Options) FixedSettings() []string {
	if o.hasArgument("-heartbeat-interval") {
		return []string{"election-timeout"}
	}
	return nil
}

// HasPreVote reports whether the release is known to be 3.5 or later, and no argument may turn its default off.
func (o Options) HasPreVote() bool {
	return o.Binary == "" && isAtLeast(o.Version, 5) && !o.hasArgument("pre-vote")
}

func (o Options) hasArgument(part string) bool {
	return slices.ContainsFunc(o.Arguments, func(argument string) bool { return strings.Contains(argument, part) })
}
