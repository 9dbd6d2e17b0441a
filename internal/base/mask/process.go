package mask

import (
	"reflect"
	"sync"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/secrets"
)

// learnt has the obvious secrets of all plans that this process runs. They belong to the process, like those of package
// secrets, because a search or a nightly run quotes many runs in one report.
var learnt struct {
	sync.RWMutex
	values secrets.Values
}

// Learn makes every mask of this process hide the obvious secrets of a plan or a system file.
func Learn(yamlText string) {
	learnt.Lock()
	defer learnt.Unlock()
	replaceInYAML(yamlText, &learnt.values)
}

func hideLearnt(text string) string {
	learnt.RLock()
	defer learnt.RUnlock()
	return learnt.values.Hide(text)
}

// Text masks any text.
func Text(text string) string { return new(Mask).Text(text) }

// Record returns a copy of a result in which every string is masked, except in the fields with the tag mask:"-". That
// tag is for names, paths and patterns that are read again: a password such as "postgres" must not change the name of a
// test or the path of its report.
func Record[T any](result T) T {
	return secrets.RewriteExcept(result, Text, func(f reflect.StructField) bool { return f.Tag.Get("mask") == "-" })
}

// Words masks the arguments of a command line, or variables of the form NAME=value. Unlike [Text], it knows where a
// value with spaces or quotes ends.
func Words(words []string) []string {
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for _, word := range words {
		list.Content = append(list.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: hideLearnt(secrets.Hide(word))})
	}
	replaceInNode(list, func(_, _ string) {})
	return lists.Map(list.Content, func(word *yaml.Node) string { return word.Value })
}
