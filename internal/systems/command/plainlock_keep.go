package command

import (
	"errors"
	"maps"
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// The request that acquires a plain lock has the key keep. [Request] cannot have a field for it, because it is embedded
// in [SequenceStep], which has that key already. So this file reads and writes the key.

// acquireIn returns the mapping of that request in a system file.
func acquireIn(root *yaml.Node) *yaml.Node {
	return yamlfile.ValueOf(root, "client", "operations", declared.PlainLock, declared.Acquire)
}

// takeKeepOfAcquire reads the key, and removes it from the file.
func (s *Spec) takeKeepOfAcquire(root *yaml.Node) error {
	acquire := acquireIn(root)
	keep := yamlfile.ValueOf(acquire, "keep")
	if keep.IsZero() {
		return nil
	}
	at := slices.Index(acquire.Content, keep)
	acquire.Content = slices.Delete(acquire.Content, at-1, at+1)
	return keep.Decode(&s.Client.acquire.Keep)
}

// marshal returns the text of a system file, including that key.
func (s *Spec) marshal() ([]byte, error) {
	if len(s.Client.acquire.Keep) == 0 {
		return yaml.Marshal(s)
	}
	var root, keep yaml.Node
	if err := errors.Join(root.Encode(s), keep.Encode(map[string]any{"keep": s.Client.acquire.Keep})); err != nil {
		return nil, err
	}
	acquire := acquireIn(&root)
	acquire.Content = append(acquire.Content, keep.Content...)
	return yaml.Marshal(&root)
}

func (c *Requests) compileKeepOfAcquire() error {
	r := c.Operations[declared.PlainLock][declared.Acquire]
	if r == nil {
		return nil
	}
	c.acquire.Request = *r
	return c.acquire.compileKeep(r.where)
}

// keptByAcquire returns the names of the values that release and renew get from their acquire.
func (s *Spec) keptByAcquire() (names []string) {
	for _, step := range s.Client.acquire.Before {
		names = step.addNamesTo(names)
	}
	return s.Client.acquire.addNamesTo(names)
}

// keepOfGrant adds those values to a map.
func (s *System) keepOfGrant(answer httpAnswer, values map[string]string) error {
	step := &s.spec.Client.acquire
	s.failure.note(s.hideSecrets(step, answer))
	for _, name := range s.spec.keptByAcquire() {
		values[name] = answer.to.values[name]
	}
	own, err := step.valuesIn(answer)
	maps.Copy(values, own)
	return err
}
