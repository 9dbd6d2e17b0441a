package cells

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

const (
	// minDrawnThreshold and maxDrawnThreshold bound the number of entries after which a node takes a snapshot. The upper
	// bound is low enough for the changes that a script makes.
	minDrawnThreshold = 2
	maxDrawnThreshold = 100
	// wholeLogEntries is the least number of kept entries with which a compaction leaves the changes of a script.
	wholeLogEntries = 100
	// maxKeptForCatchUp is the largest number of kept entries with which a lagging node still needs a snapshot.
	maxKeptForCatchUp = 100
)

var (
	// chunkSetting matches a setting that divides a snapshot into messages.
	chunkSetting = lazy.Compile(`(?i)chunk`)
	// keepSetting matches a setting for the number of entries that a compaction leaves.
	keepSetting = lazy.Compile(`(?i)keep|retain|trail`)
)

// varyThresholds draws the settings of snapshots for the test of a cell.
func (s *Source) varyThresholds(plan *harness.Plan, rule rules.Rule, random *rand.Rand) {
	for _, setting := range s.subject.System.Settings {
		if values := thresholdsFor(rule, setting); len(values) > 0 {
			isOwn := func(entry string) bool { return strings.HasPrefix(entry, setting.Name+"=") }
			value := values[random.IntN(len(values))]
			plan.Settings = append(slices.DeleteFunc(plan.Settings, isOwn), setting.Name+"="+value)
		}
	}
}

// thresholdsFor returns the values of a setting from which a cell draws. It returns none if the cell keeps the value of
// its script. The lowest thresholds hide the log and take most time, so only a script that waits for a node's own
// snapshot always has them. A compaction may leave no entry at all, because an empty log has bugs of its own.
func thresholdsFor(rule rules.Rule, setting explore.Setting) []string {
	within := func(least, most int) []string {
		return lists.Filter(setting.Values, func(value string) bool {
			number, err := strconv.Atoi(value)
			return err == nil && least <= number && number <= most
		})
	}
	switch {
	case !rule.Snapshots:
		return nil
	case chunkSetting.MatchString(setting.Name):
		return lists.Filter(setting.Values, func(value string) bool { return value == subject.LowThreshold(setting.Values) })
	case keepSetting.MatchString(setting.Name) && rule.Cell.KeepsLog:
		return within(wholeLogEntries, math.MaxInt)
	case keepSetting.MatchString(setting.Name) && !rule.Cell.CatchesUp:
		return within(0, subject.MinThreshold)
	case keepSetting.MatchString(setting.Name):
		return within(0, maxKeptForCatchUp)
	case trial.SnapshotSetting.MatchString(setting.Name) && rule.Cell.CatchesUp:
		return within(minDrawnThreshold, maxDrawnThreshold)
	}
	return nil
}
