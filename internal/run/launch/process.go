package launch

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// CheckProcesses returns the mistake in the description of a system that keeps one of its nodes from being started.
func CheckProcesses(system systems.System, hosts clusters.Cluster) error {
	mistake := systems.CapabilitiesOf(system).Mistake
	for _, node := range hosts.Nodes() {
		if mistake != nil && len(system.Process(hosts, node).Argv) == 0 {
			return mistake()
		}
	}
	return nil
}

// Prepare adds to the process of a node the plan's environment, the values of its secrets, and the rules for its log.
func Prepare(
	p *probe.Plan, process clusters.Process, can *systems.Capabilities, steps []schedule.Step,
) clusters.Process {
	// If a variable appears twice, its last value counts, so the plan overrides the system.
	process.Env = slices.Concat(process.Env, p.NodeEnv)
	if causes := p.Known.Causes(); len(causes) > 0 {
		process.Env = append(process.Env, loglines.HookVariable+"="+strings.Join(causes, ","))
	}
	process.KeepLines = slices.Concat(process.KeepLines, linesToKeep(p, can, steps))
	process.MarkRestarts = cmp.Or(can.RoleLine, can.VoteLine, can.ApplyLine) != nil
	process = secrets.Rewrite(process, secrets.Expand)
	process.Secrets = append(secrets.All(), process.Secrets...)
	if secrets.HidesAny() || secrets.InUse() {
		secrets.PreserveResult("not-leader", histories.SaysNotLeader)
		readers := secrets.Preserve(readersOf(p, can, process.KeepLines)...)
		if len(process.Secrets) > 0 {
			process.Readers = lists.Map(readers, func(r secrets.Reader) clusters.LogReader { return clusters.LogReader(r) })
		}
	}
	return process
}

// errorVocabulary has the patterns by which the checkers tell the errors of operations apart.
var errorVocabulary = []string{
	answers.Lost.String(), answers.NotLeader.String(), answers.NotReady, faultspec.InjectedErrorPattern(),
	regexp.QuoteMeta(startup.ErrUnfinished.Error()), `\b[45]\d\d [A-Z]`, `(?i)cross-device|EXDEV`,
}

// readersOf returns the patterns that must read the same from a line after its secrets are hidden.
func readersOf(p *probe.Plan, can *systems.Capabilities, kept []clusters.LogRule) []secrets.Reader {
	readers := []secrets.Reader{secrets.ReaderOf(p.LogPattern), secrets.ReaderOf(p.LogIgnore)}
	for _, rule := range kept {
		readers = append(readers, secrets.Reader{Pattern: rule.Pattern, Words: rule.Words})
	}
	for _, line := range []*regexp.Regexp{can.LeaderLine, can.RoleLine, can.VoteLine, can.ApplyLine, can.JoinErrors} {
		if line != nil {
			readers = append(readers, secrets.Reader{Pattern: line.String(), HasFields: line != can.JoinErrors})
		}
	}
	for _, entry := range p.Known {
		readers = append(readers, secrets.ReaderOf(entry.Match), secrets.Reader{Pattern: entry.Log})
	}
	for _, pattern := range lists.Filter(append(crashes.Vocabulary(), errorVocabulary...), secrets.MayNeed) {
		readers = append(readers, secrets.Reader{Pattern: pattern})
	}
	return readers
}

// linesToKeep selects the lines that the checkers and the triggers of the schedule need from a log that is cut.
func linesToKeep(p *probe.Plan, can *systems.Capabilities, steps []schedule.Step) (rules []clusters.LogRule) {
	compile := func(text string) *regexp.Regexp {
		// The plan has been validated, so a pattern is either empty or correct.
		if pattern, err := regexp.Compile(secrets.HiddenPattern(text)); err == nil && text != "" {
			return pattern
		}
		return nil
	}
	logs := processes.Logs{Pattern: compile(p.LogPattern), Ignore: compile(p.LogIgnore)}
	for _, pattern := range logs.Patterns() {
		rules = append(rules, clusters.LogRule(pattern))
	}
	for _, line := range []*regexp.Regexp{can.LeaderLine, can.RoleLine, can.VoteLine, can.ApplyLine} {
		if line != nil {
			rules = append(rules, clusters.LogRule{Pattern: line.String()})
		}
	}
	seen := make(map[string]bool)
	for _, step := range steps {
		for _, trigger := range []*schedule.Trigger{step.When, step.Until} {
			if trigger != nil && trigger.Log != "" && !seen[trigger.Log] {
				seen[trigger.Log] = true
				rules = append(rules, clusters.LogRule{Pattern: trigger.Log})
			}
		}
	}
	return rules
}

// DescribeCut returns the note for a log that was cut.
func DescribeCut(node string, cut logfile.Cut) string {
	kept := "every line that a checker or a trigger looks for"
	if cut.Matches {
		kept = "only some of the lines that a checker or a trigger looks for, because there were too many"
	}
	return fmt.Sprintf(
		"%.1f MiB were cut from the log of %s; it keeps its first %d MiB, the last lines before each exit, and %s",
		float64(cut.Bytes)/(1<<20), node, logfile.HeadSize>>20, kept)
}
