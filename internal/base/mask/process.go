package mask

import (
	"reflect"
	"sync"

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
