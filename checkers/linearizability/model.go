package linearizability

import (
	"fmt"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/models"
)

// Model returns the sequential specification of an object; the zero value for [Any].
func (o Object) Model() porcupine.Model {
	switch o {
	case Register:
		return models.Register()
	case List:
		return models.List()
	case Set:
		return models.Set()
	case Counter:
		return models.Counter()
	case Queue:
		return models.Queue()
	case Mutex:
		return models.Mutex()
	case Text:
		return models.Text()
	}
	return porcupine.Model{}
}

// completed returns the checker with the model of its object, if it has no model.
func (c *Checker) completed() *Checker {
	if c.unusable() == "" {
		return c
	}
	complete := *c
	complete.Model = c.Object.Model()
	return &complete
}

// tailored returns the checker with a model that has fewer states, and gives the same answers for these operations.
func (c *Checker) tailored(operations []histories.Operation) *Checker {
	if c.Object != Text {
		return c
	}
	tailored := *c
	tailored.Model = models.TextFor(operations)
	return &tailored
}

// unusable returns why the checker's model cannot decide anything; empty: it can.
func (c *Checker) unusable() string {
	if c.Model.Init != nil && (c.Model.Step != nil || c.Model.StepContext != nil) {
		return ""
	}
	return fmt.Sprintf("the checker has no model with Init and Step, and there is no built-in model for object %q",
		c.Object)
}

// parts partitions each key's history as the model does: every part has its own state.
func (c *Checker) parts(keys []*key) []*key {
	var parts []*key
	for _, k := range keys {
		for _, operations := range c.Model.Partition(forPorcupine(k.operations)) {
			part := &key{name: k.name}
			for _, op := range operations {
				part.add(op.Input.(histories.Operation))
			}
			parts = append(parts, part)
		}
	}
	return parts
}
