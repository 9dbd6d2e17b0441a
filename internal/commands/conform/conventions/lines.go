package conventions

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// HasAnswers reports whether the learner has seen any answer. It sees none of a client program or a command.
func (l *Learner) HasAnswers() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.samples) > 0
}

// Lines returns the YAML that a system file lacks, or "" if it lacks none. Each list is complete, so it replaces the
// list of the file. The file is given as the value that it was decoded into.
func (l *Learner) Lines(file any) (string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var written, proposed yaml.Node
	if err := written.Encode(file); err != nil {
		return "", fmt.Errorf("encode the system file: %w", err)
	}
	requests := lists.Map(l.samples, func(s *sample) string { return s.Request })
	slices.Sort(requests)
	for _, request := range slices.Compact(requests) {
		own := at(&written, request, "answers").Content
		if list := listOfRules(l.rulesFor(request, slices.ContainsFunc(own, isGuard)), own); len(list.Content) > len(own) {
			*at(&proposed, request, "answers") = list
		}
		if !strings.HasPrefix(request, "client.reads.") {
			continue
		}
		ignored := at(&written, request, "ignore").Content
		fields := l.nodeFields(request, lists.Map(ignored, func(n *yaml.Node) string { return n.Value }))
		if len(fields) > 0 {
			*at(&proposed, request, "ignore") = listOfFields(fields, ignored)
		}
	}
	if proposed.IsZero() {
		return "", nil
	}
	var text strings.Builder
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	if err := encoder.Encode(&proposed); err != nil {
		return "", fmt.Errorf("encode the missing lines: %w", err)
	}
	return text.String(), nil
}

// at returns the value of a key of a request. It adds the mappings that lead there if they are missing.
func at(node *yaml.Node, request, key string) *yaml.Node {
	// Only the name of an application's request may contain dots.
	path := strings.SplitN(request, ".", 3)
	if path[1] == "operations" {
		path = strings.Split(request, ".")
	}
	for _, name := range append(path, key) {
		node = child(node, name)
	}
	return node
}

func child(mapping *yaml.Node, name string) *yaml.Node {
	for pair := range slices.Chunk(mapping.Content, 2) {
		if pair[0].Value == name {
			return pair[1]
		}
	}
	value := new(yaml.Node)
	mapping.Kind = yaml.MappingNode
	mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: name}, value)
	return value
}

// isGuard reports whether a rule of the file tells a success from an error by the body.
func isGuard(written *yaml.Node) bool {
	hasCondition := child(written, "match").Value+child(written, "if").Value != ""
	means := child(written, "means").Value
	excludesSuccess := negation.MatchString(child(written, "if").Value) && means != notFound
	return excludesSuccess || hasCondition && (means == "ok" || means == unknown)
}

// negation matches a condition that holds for every answer but some, such as one that compares a code with OK.
var negation = lazy.Compile(`^\{\{-? *(ne|not) `)

// hides reports whether a rule takes all the answers that a later one could match.
func hides(earlier, later *yaml.Node) bool {
	for pair := range slices.Chunk(earlier.Content, 2) {
		isCondition := slices.Contains([]string{"status", "code", "match", "if"}, pair[0].Value)
		if isCondition && child(withoutDefaults(later), pair[0].Value).Value != pair[1].Value {
			return false
		}
	}
	return true
}

// listOfRules puts new rules among those of the file. It leaves out a rule that an earlier one would hide.
func listOfRules(rules []rule, written []*yaml.Node) yaml.Node {
	list := lists.Map(written, withoutDefaults)
	next := 0
	for _, r := range rules {
		entry := &yaml.Node{Style: yaml.FlowStyle, HeadComment: r.evidence}
		*child(entry, answers.StatusKey(r.status)) = yaml.Node{Kind: yaml.ScalarNode, Value: answers.StatusName(r.status)}
		if r.condition != "" {
			*child(entry, r.key) = yaml.Node{Kind: yaml.ScalarNode, Style: yaml.SingleQuotedStyle, Value: r.condition}
		}
		child(entry, "means").SetString(r.means)
		// A general rule must not take the answers of the file's rules for particular errors.
		for r.means != notLeader && next < len(list) && !slices.Contains(r.precedes, child(list[next], "means").Value) {
			next++
		}
		if slices.ContainsFunc(list[:next], func(earlier *yaml.Node) bool { return hides(earlier, entry) }) {
			continue
		}
		list = slices.Insert(list, next, entry)
		next++
	}
	return yaml.Node{Kind: yaml.SequenceNode, Content: list}
}

// withoutDefaults returns a rule on one line, without the keys that have no value.
func withoutDefaults(written *yaml.Node) *yaml.Node {
	entry := &yaml.Node{Style: yaml.FlowStyle}
	for pair := range slices.Chunk(written.Content, 2) {
		if value := pair[1]; value.Value != "" && (value.Value != "0" || value.Tag != "!!int") {
			*child(entry, pair[0].Value) = *value
		}
	}
	return entry
}

func listOfFields(fields []nodeField, written []*yaml.Node) yaml.Node {
	for _, field := range fields {
		entry := &yaml.Node{LineComment: field.evidence}
		entry.SetString(field.name)
		written = append(written, entry)
	}
	return yaml.Node{Kind: yaml.SequenceNode, Content: written}
}
