package command

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// This file finds the fields of a status that the keys last, commit and snapshot could select. Only their names say
// what they are, so the result is a proposal, which checker conform tests once it is in the file.

// indexNames has the usual names of each index, in lower case and without separators. A length of the log is not among
// them: if it shrinks at a compaction, which the calibration does not see, the node seems to drop committed entries.
var indexNames = map[string]*lazy.Regexp{
	"last":     lazy.Compile(`^(raft)?(last(log|entry)?(id)?|log(last)?)(index|idx)$|^(log)?last(log)?$`),
	"commit":   lazy.Compile(`^(raft)?(last)?commit(t?ed)?(log)?(index|idx)?$`),
	"snapshot": lazy.Compile(`^(raft)?(last)?snap(shot)?(last)?(log)?(index|idx)?$|^lastincludedindex$`),
}

var (
	notInName = lazy.Compile(`[^a-z]`)
	// numberInText matches a field of an answer that is no JSON, such as "Commit Index: 17".
	numberInText = lazy.Compile(`([A-Za-z][A-Za-z_ -]*?)\s*[:=]\s*\d+\b`)
)

// proposeIndexes implements [systems.Capabilities].ProposeIndexes.
func (s *System) proposeIndexes(ctx context.Context, c clusters.Cluster, node string) ([]string, error) {
	spec := s.spec.Status
	if spec.Program || spec.isSet() { // the protocol names the fields of a program, and groups are not judged
		return nil, nil
	}
	call := spec.call
	call.Answers = nil
	answer, err := s.call(ctx, c, &call, invocation{node: node})
	if err != nil {
		return nil, fmt.Errorf("status of %s: %w", node, err)
	}
	return spec.proposeIndexes(answer.data), nil
}

// proposeIndexes returns a line of YAML for each index that the file lacks and an answer seems to have.
func (s *Status) proposeIndexes(answer []byte) (lines []string) {
	fields := numbersIn(decode(answer), nil)
	for _, index := range s.indexes(new(histories.Status)) {
		at := slices.IndexFunc(fields, func(f numberField) bool { return f.isNamed(indexNames[index.key]) })
		if index.text == "" && at >= 0 {
			lines = append(lines, index.key+": "+fields[at].selector())
		}
	}
	return lines
}

// numberField is a field of an answer that has a whole number.
type numberField struct {
	path   []string
	isText bool // the answer is no JSON, and path has only the name
}

// isNamed also tries the name together with that of its object, as in commit.index.
func (f numberField) isNamed(pattern *lazy.Regexp) bool {
	matches := func(names []string) bool {
		return pattern.MatchString(notInName.ReplaceAllString(strings.ToLower(strings.Join(names, "")), ""))
	}
	return matches(f.path[len(f.path)-1:]) || len(f.path) > 1 && matches(f.path[len(f.path)-2:])
}

func (f numberField) selector() string {
	if f.isText {
		return fmt.Sprintf("a group of match for %q", f.path[0])
	}
	return strings.Join(f.path, ".")
}

// numbersIn returns the fields of a decoded answer, those with shorter paths first. It leaves out arrays, which have
// the indexes of other nodes.
func numbersIn(value any, path []string) (fields []numberField) {
	object, isObject := value.(map[string]any)
	_, err := strconv.ParseUint(fmt.Sprint(value), 10, 64) // some servers send their numbers as strings
	switch text, isText := value.(string); {
	case isObject:
		for _, name := range slices.Sorted(maps.Keys(object)) {
			fields = append(fields, numbersIn(object[name], append(slices.Clip(path), name))...)
		}
		slices.SortStableFunc(fields, func(a, b numberField) int { return len(a.path) - len(b.path) })
	case isText && len(path) == 0:
		for _, match := range numberInText.FindAllStringSubmatch(text, -1) {
			fields = append(fields, numberField{path: match[1:], isText: true})
		}
	case err == nil && len(path) > 0:
		fields = []numberField{{path: path}}
	}
	return fields
}
