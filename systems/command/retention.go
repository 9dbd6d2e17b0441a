package command

import (
	"fmt"
	"iter"
	"math"
	"strconv"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/nodes/requests"
)

// Retention says which values of a change an application keeps at least. If both fields are set, it keeps a value only
// while both conditions hold.
type Retention struct {
	// Count promises that a value stays until so many further changes have been sent, of any name.
	Count int `yaml:"count,omitempty"`
	// Time promises that a value stays for so long after its change was sent.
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
	r.about.Retention = requests.Retention(*r.Retention)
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

// warningsOfRetention returns the retentions that promise something else than they seem to, or nearly nothing.
func (s *Spec) warningsOfRetention() (warnings []string) {
	if s.root == nil {
		return nil
	}
	for name, written := range retentionsIn(s.root) {
		change := s.Client.Changes[name]
		if change == nil || change.Retention == nil {
			continue
		}
		warn := func(key, problem string) {
			if problem != "" {
				warnings = append(warnings, fmt.Sprintf("client.changes.%s.retention.%s: %s", name, key, problem))
			}
		}
		warn("count", change.Retention.problemOfCount(yamlfile.ValueOf(written, "count")))
		warn("time", change.Retention.problemOfTime(yamlfile.ValueOf(written, "time")))
	}
	return warnings
}

func (r *Retention) problemOfCount(written *yaml.Node) string {
	switch {
	case written.IsZero():
		return ""
	case r.Count == 0:
		return "a count that is empty or less than 1 sets no limit, so only the time applies"
	case written.ShortTag() == "!!float":
		return fmt.Sprintf("%s is read as %d; write a whole number without separators", written.Value, r.Count)
	case r.Count == 1:
		return "only the latest value must stay, so hardly any loss can be noticed"
	case r.Count >= math.MaxInt32:
		return "no test sends so many changes, so this sets no limit; `shown-by` promises that values stay for ever"
	}
	return ""
}

func (r *Retention) problemOfTime(written *yaml.Node) string {
	switch {
	case written.IsZero():
		return ""
	case r.Time == 0:
		return "a time that is empty or 0 sets no limit, so only the count applies"
	case r.Time < shortestRetention:
		return fmt.Sprintf("a value may vanish after %s, so hardly any loss can be noticed", r.Time)
	}
	return ""
}
