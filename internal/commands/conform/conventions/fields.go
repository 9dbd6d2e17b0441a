package conventions

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/workloads/application"
	"github.com/capsize-raft/capsize/internal/workloads/jsondiff"
)

// nodeField is a proposed entry of the key ignore.
type nodeField struct{ name, evidence string }

// sighting is the value of a field in one answer.
type sighting struct {
	*sample
	value string
}

// clusterName matches the names of fields that all nodes may share, but that a failover changes.
var clusterName = lazy.Compile(`(?i)leader|term$|node|member|server|served|replica|host|role`)

// nodeFields returns the fields of a read that describe the node or its leader, and that the file does not ignore yet.
func (l *Learner) nodeFields(read string, ignored []string) (fields []nodeField) {
	sightings := make(map[jsondiff.Path][]sighting)
	for _, s := range l.where(read, served) {
		document, _ := jsondiff.Parse(s.Body)
		jsondiff.Scalars(jsondiff.Path{}, document, func(path jsondiff.Path, value string) {
			sightings[path] = append(sightings[path], sighting{s, value})
		})
	}
	paths := slices.Collect(maps.Keys(sightings))
	slices.SortFunc(paths, func(a, b jsondiff.Path) int { return strings.Compare(a.String(), b.String()) })
	for _, path := range paths {
		if !application.MayDescribeNode(path) || slices.ContainsFunc(ignored, path.IsWithin) {
			continue
		}
		// An entry of ignore matches at any depth, so it must not be the name of some data too.
		isHidden := func(other jsondiff.Path) bool { return other != path && other.IsWithin(path.String()) }
		if evidence := evidenceFor(path, sightings[path]); evidence != "" && !slices.ContainsFunc(paths, isHidden) {
			fields = append(fields, nodeField{path.String(), evidence})
		}
	}
	return fields
}

// evidenceFor returns why a field describes a node, or "" if it may be data. Such a field depends on neither the key
// nor the changes. That excludes a time that Apply takes from the clock, although it differs between the nodes too.
func evidenceFor(path jsondiff.Path, all []sighting) string {
	if application.IsLogIndex(path) {
		return "By its name, this is an index in the node's log, which an election raises."
	}
	for _, one := range all {
		alike := 0
		for _, other := range all {
			if one.survey != other.survey || one.Node != other.Node {
				continue
			}
			if one.value != other.value {
				return ""
			}
			alike++
		}
		if alike == 1 {
			return ""
		}
	}
	const longest = 160
	first := all[0]
	for _, other := range all {
		if other.value != first.value && (other.survey == first.survey || clusterName.MatchString(path.Name())) {
			text := fmt.Sprintf("%s was %s on %s and %s on %s, whatever the key.", path, first.value, first.Node, other.value,
				other.Node)
			return words.SafeLine(text, longest)
		}
	}
	return ""
}
