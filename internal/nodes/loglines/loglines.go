// Package loglines extracts facts from the lines that a system logs. It reads roles, votes and applied entries with the
// regular expressions of the system file, where a nil expression matches no line. Half of a term or a digest could
// accuse a correct node, so a caller whose line may be incomplete must ask [EndsWithValue] first. Lines about snapshots
// are recognized by common words instead, so what a [SnapshotLine] reports is only a guess.
package loglines

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Restart is the marker that the agent writes to a log before it restarts a process, if the system file has expressions
// for log lines. If the process left its last line incomplete, the marker appears at the end of that line.
const Restart = "[capsize: the process is started again]"

// generationPrefix begins the line that follows [Restart] once the cluster has been restored or rebuilt.
const generationPrefix = "[capsize: the cluster was restored or rebuilt, generation "

// Preamble returns the lines that precede the output of a restarted process. generation is the number of times that the
// cluster has been restored or rebuilt.
func Preamble(markRestarts bool, generation uint64) string {
	switch {
	case generation > 0:
		return Restart + "\n" + generationPrefix + strconv.FormatUint(generation, 10) + "]\n"
	case markRestarts:
		return Restart + "\n"
	}
	return ""
}

// ParseGeneration returns the generation that a line of a [Preamble] names.
func ParseGeneration(line string) (generation uint64, ok bool) {
	rest, ok := strings.CutPrefix(line, generationPrefix)
	if !ok {
		return 0, false
	}
	generation, err := strconv.ParseUint(strings.TrimSuffix(rest, "]"), 10, 64)
	return generation, err == nil
}

// FollowedSize is the length from which an agent divides a line when it follows a log. The log itself has the whole
// line.
const FollowedSize = 64_000

// EndsWithValue reports whether one of some patterns captures the end of a line. A pattern may be nil.
func EndsWithValue(line string, patterns ...*regexp.Regexp) bool {
	return slices.ContainsFunc(patterns, func(pattern *regexp.Regexp) bool {
		if pattern == nil {
			return false
		}
		match := pattern.FindStringSubmatchIndex(line)
		for i := 2; i < len(match); i += 2 {
			if match[i] < len(line) && match[i+1] == len(line) {
				return true
			}
		}
		return false
	})
}

// Record holds the values that an expression has captured in a line.
type Record struct {
	// Group names the Raft group, as in histories.GroupStatus. It is empty if the expression captures none.
	Group string
	// Number is the term or the index.
	Number uint64
	// Value is the role, the candidate or the digest.
	Value string
}

// leaderRole matches the usual names of the leader's role, such as LEADER, StateLeader and RAFT_STATE_LEADER.
var leaderRole = lazy.Compile(`(?i)^(.*[_:.])?(state|role)?leader$`)

// ParseRole parses a line in which a node announces that it leads (leaderLine) or that it has some role (roleLine). It
// returns the term in r.Number, and reports whether the node is the leader.
func ParseRole(leaderLine, roleLine *regexp.Regexp, line string) (r Record, leads, ok bool) {
	if r, ok = Parse(leaderLine, line, "term", ""); ok {
		return r, true, true
	}
	r, ok = Parse(roleLine, line, "term", "role")
	return r, ok && leaderRole.MatchString(r.Value), ok
}

// Parse matches a line against pattern. number and value name the capture groups that fill the fields Number and Value,
// and the groups "group" and "incarnation" fill Group. If the pattern has no group for the number, its first group is
// used. value is empty if the caller needs no value.
func Parse(pattern *regexp.Regexp, line, number, value string) (r Record, ok bool) {
	if pattern == nil || strings.HasSuffix(line, Restart) {
		return r, false
	}
	match := pattern.FindStringSubmatchIndex(line)
	if match == nil {
		return r, false
	}
	var digits, incarnation string
	for i, name := range pattern.SubexpNames() {
		from, to := match[2*i], match[2*i+1]
		if i == 1 && pattern.SubexpIndex(number) < 0 {
			name = number
		}
		switch {
		case from == to || name == "":
			// An empty group is skipped, because another alternative of the pattern may have a group with the same
			// name.
		case name == number:
			digits = strings.TrimSpace(line[from:to])
		case name == value:
			r.Value = strings.TrimSpace(line[from:to])
		case name == "group":
			r.Group = line[from:to]
		case name == "incarnation":
			incarnation = "#" + line[from:to]
		}
	}
	r.Group += incarnation
	var err error
	r.Number, err = strconv.ParseUint(digits, 10, 64)
	return r, err == nil && (value == "" || r.Value != "")
}
