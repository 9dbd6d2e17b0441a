package cells

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/script/stages"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// These bounds are numbers of log entries. Each has its own reason, so they need not be equal.
const (
	// A node takes a snapshot after minDrawnThreshold to maxDrawnThreshold entries. With a higher threshold, a script
	// might not write enough entries to cause a snapshot.
	minDrawnThreshold = 2
	maxDrawnThreshold = 100
	// A leader that keeps at least minKeptForWholeLog entries after a compaction still has the entries that a node has
	// missed during a script, so it sends these instead of a snapshot.
	minKeptForWholeLog = 100
	// A script that waits for a snapshot from the leader must write more entries than the leader keeps, so the leader
	// may keep at most maxKeptForCatchUp.
	maxKeptForCatchUp = 100
)

var (
	// chunkSetting matches a setting that divides a snapshot into messages.
	chunkSetting = lazy.Compile(`(?i)chunk`)
	// keepSetting matches a setting for the number of entries that a compaction leaves.
	keepSetting = lazy.Compile(`(?i)keep|retain|trail`)
)

// varyThresholds draws the settings of snapshots for the test of a cell.
func (s *Source) varyThresholds(plan *plans.Plan, rule rules.Rule, random *rand.Rand) {
	for _, setting := range s.subject.System.Settings {
		if values := thresholdsFor(rule, setting); len(values) > 0 {
			isOwn := func(entry string) bool { return strings.HasPrefix(entry, setting.Name+"=") }
			value := values[random.IntN(len(values))]
			plan.Settings = append(slices.DeleteFunc(plan.Settings, isOwn), setting.Name+"="+value)
		}
	}
}

// thresholdsFor returns the values of a setting from which the test of a cell draws. It returns none if the test keeps
// the value that [subject.Subject.ScriptTest] has chosen, which is a low one in a test with snapshots.
func thresholdsFor(rule rules.Rule, setting explore.Setting) []string {
	if !rule.Snapshots {
		return nil
	}
	// The order of the cases matters, because trial.SnapshotSetting also matches names such as snapshot-chunk-size and
	// keep-entries.
	switch {
	case chunkSetting.MatchString(setting.Name):
		// Small chunks divide a snapshot into several messages, between which the script can interrupt it.
		low := subject.LowThreshold(setting.Values)
		return lists.Filter(setting.Values, func(value string) bool { return value == low })
	case keepSetting.MatchString(setting.Name):
		least, most := keptEntriesFor(rule.Cell)
		return numbersWithin(setting.Values, least, most)
	case trial.SnapshotSetting.MatchString(setting.Name) && rule.Cell.CatchesUp:
		// With a low threshold a node takes a snapshot every few entries, which is slow and hardly uses its log. So a
		// script that waits for a snapshot from the leader gets higher thresholds too. The other scripts keep the low
		// one, because they may wait for a node to take a snapshot of its own.
		return numbersWithin(setting.Values, minDrawnThreshold, maxDrawnThreshold)
	default:
		return nil
	}
}

// keptEntriesFor returns how many entries a compaction may leave in the test of a cell. The range begins at 0 where the
// script allows that, because an empty log has bugs of its own.
func keptEntriesFor(c *stages.Cell) (least, most int) {
	switch {
	case c.KeepsLog:
		// A snapshot from the leader would repair the damage that the script is to show.
		return minKeptForWholeLog, math.MaxInt
	case c.CatchesUp:
		return 0, maxKeptForCatchUp
	default:
		// The script may write only a few entries, and a compaction should still remove some of them.
		return 0, subject.MinThreshold
	}
}

// numbersWithin returns the values that are integers from least to most. Other values, such as durations, are omitted.
func numbersWithin(values []string, least, most int) []string {
	return lists.Filter(values, func(value string) bool {
		number, err := strconv.Atoi(value)
		return err == nil && least <= number && number <= most
	})
}
