package command

import (
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// Retention says which values of a change an application keeps at least. With both keys, a value stays only while both
// conditions hold.
type Retention struct {
	// Count promises that a value stays until this number of further changes has been sent. Every request under
	// `changes` counts.
	Count int `yaml:"count,omitempty"`
	// Time promises that a value stays for this long after its change was sent, such as `30s` or `7d`.
	Time time.Duration `yaml:"time,omitempty"`
}

func (r *OwnRequest) compileRetention(where string) error {
	switch kept := r.Retention; {
	case kept == nil:
		return nil
	case r.about.IsRead:
		return fmt.Errorf("%s: only a change has this key", where)
	case !r.about.MayBeShown():
		return fmt.Errorf("%s: the change must send .Value and must not have `shown-by: none`, because no read shows its "+
			"values otherwise", where)
	case kept.Count < 0 || kept.Time < 0 || *kept == Retention{}:
		return fmt.Errorf("%s: want a positive count, a positive time or both, as in {count: 100, time: 30s}", where)
	}
	r.about.Retention = declared.Retention(*r.Retention)
	return nil
}

// retentionsIn returns the name and the retention of each change in a document that has one.
func retentionsIn(root *yaml.Node) iter.Seq2[string, *yaml.Node] {
	return func(yield func(string, *yaml.Node) bool) {
		for pairs := yamlfile.ValueOf(root, "client", "changes").Content; len(pairs) >= 2; pairs = pairs[2:] {
			retention := yamlfile.ValueOf(pairs[1], "retention")
			if !retention.IsZero() && !yield(pairs[0].Value, retention) {
				return
			}
		}
	}
}

// withDays matches a duration that begins with days, such as 7d or 1d12h.
var withDays = lazy.Compile(`^(\d+(?:\.\d+)?)d(\d.*)?$`)

// replaceDays writes the days of each retention as hours, because Go's durations have no larger unit.
func replaceDays(root *yaml.Node) {
	for _, retention := range retentionsIn(root) {
		period := yamlfile.ValueOf(retention, "time")
		parts := withDays.FindStringSubmatch(period.Value)
		if parts == nil {
			continue
		}
		days, _ := strconv.ParseFloat(parts[1], 64) // The pattern matches only numbers.
		inHours := strconv.FormatFloat(24*days, 'f', -1, 64) + "h" + parts[2]
		if _, err := time.ParseDuration(inHours); err == nil {
			period.Value = inHours
		}
	}
}

// shortestRetention is the time below which hardly any value can be read back before it may vanish.
const shortestRetention = time.Second

// checkRetentionsAreUsed rejects a count or a time that would be skipped or rounded, because the retention would then
// promise something else than it seems to.
func (s *Spec) checkRetentionsAreUsed() error {
	for name, written := range retentionsIn(s.root) {
		change := s.Client.Changes[name]
		if change == nil || change.Retention == nil {
			continue
		}
		where := "client.changes." + name + ".retention"
		count := yamlfile.ValueOf(written, "count")
		switch {
		case !count.IsZero() && change.Retention.Count == 0:
			return fmt.Errorf("%s.count: it sets no limit: write a count of 1 or more, or remove it", where)
		case count.Kind == yaml.ScalarNode && count.ShortTag() == "!!float":
			return fmt.Errorf("%s.count: %s would be read as %d: write a whole number without separators", where,
				count.Value, change.Retention.Count)
		case !yamlfile.ValueOf(written, "time").IsZero() && change.Retention.Time == 0:
			return fmt.Errorf("%s.time: it sets no limit: write a time above 0, or remove it", where)
		}
	}
	return nil
}

// warningsOfRetention returns the retentions that promise nearly nothing, or that limit nothing.
func (s *Spec) warningsOfRetention() (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Client.Changes)) {
		change := s.Client.Changes[name]
		if change == nil || change.Retention == nil {
			continue
		}
		warn := func(key, problem string) {
			warnings = append(warnings, fmt.Sprintf("client.changes.%s.retention.%s: %s", name, key, problem))
		}
		kept := change.Retention
		if kept.Count == 1 {
			warn("count", "only the latest value must stay, so hardly any loss can be noticed")
		}
		if kept.Count >= math.MaxInt32 {
			warn("count", "no test sends so many changes, so this sets no limit; `shown-by` promises that values stay "+
				"for ever")
		}
		if kept.Time > 0 && kept.Time < shortestRetention {
			warn("time", fmt.Sprintf("a value may vanish after %s, so hardly any loss can be noticed", kept.Time))
		}
	}
	return warnings
}
