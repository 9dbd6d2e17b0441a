// Package loglines reads roles, votes and applied entries from the lines that a system logs, by the regular expressions
// in its system file. A nil expression matches no line.
package loglines

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Restart is the line that the agent logs before it starts a process again, if the system has such expressions. It
// continues a line that the process did not complete.
const Restart = "[capsize: the process is started again]"

// generationPrefix begins the line that follows [Restart] once the cluster has been restored or rebuilt.
const generationPrefix = "[capsize: the cluster was restored or rebuilt, generation "

// Preamble returns the lines that precede the output of a process which is started again. generation is that of
// histories.Status.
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

// maxLine is the length from which a line may have been cut, so that a value at its end may be incomplete.
const maxLine = 4000

// Record is the content of a line.
type Record struct {
	Group  string // the Raft group, as in histories.GroupStatus; empty if the expression names none
	Number uint64 // the term or the index
	Value  string // the role, the candidate or the digest
}

// leaderRole matches the usual names of the role, such as LEADER, StateLeader and RAFT_STATE_LEADER.
var leaderRole = lazy.Compile(`(?i)^(.*[_:.])?(state|role)?leader$`)

// ParseRole returns the term of a line about a new leader or about any role, and whether the node leads.
func ParseRole(leaderLine, roleLine *regexp.Regexp, line string) (r Record, leads, ok bool) {
	if r, ok = Parse(leaderLine, line, "term", ""); ok {
		return r, true, true
	}
	r, ok = Parse(roleLine, line, "term", "role")
	return r, ok && leaderRole.MatchString(r.Value), ok
}

// Parse returns the groups with the names number and value, and the groups "group" and "incarnation". If no group has
// the name number, the first one counts. value may be empty.
func Parse(pattern *regexp.Regexp, line, number, value string) (r Record, ok bool) {
	if pattern == nil || strings.HasSuffix(line, Restart) {
		return r, false
	}
	line = strings.TrimSuffix(line, "\r")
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
		case from == to || name == "": // the alternatives of a pattern may repeat a name
		case to == len(line) && len(line) >= maxLine:
			return r, false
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
