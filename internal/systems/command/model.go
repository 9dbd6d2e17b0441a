package command

import (
	"errors"
	"fmt"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// ModelFile is the value of the key model. A user writes only the name of the file.
type ModelFile declared.Source

// UnmarshalYAML accepts a name, or the name and the text that a run has saved.
func (m *ModelFile) UnmarshalYAML(node *yaml.Node) error {
	if node.Kind == yaml.ScalarNode {
		m.File = node.Value
		return nil
	}
	return node.Decode((*declared.Source)(m))
}

// ReadModel returns the model in a file. A relative name begins at a directory.
func ReadModel(directory, name string) (declared.Source, error) {
	text, err := yamlfile.Read(files.Resolve(directory, name))
	return declared.Source{File: name, Text: string(text)}, err
}

// readModel reads the model, unless this is a copy that has its text.
func (s *Spec) readModel() error {
	switch {
	case s.Model == nil:
		return nil
	case s.Model.File == "":
		return errors.New("model: want the name of a file, such as model.star")
	case len(s.Client.Changes) == 0:
		return errors.New("model: want the requests that it judges in client.changes and client.reads")
	case s.Model.Text != "":
		return nil
	}
	source, err := ReadModel(s.Directory, s.Model.File)
	if err != nil {
		return fmt.Errorf("model: %w", err)
	}
	*s.Model = ModelFile(source)
	return nil
}

// ModelSource returns the model, which is zero if the file has none.
func (s *Spec) ModelSource() declared.Source {
	if s.Model == nil {
		return declared.Source{}
	}
	return declared.Source(*s.Model)
}

// DefaultWorkload returns the workload of a run for which the user has chosen none, or "" for registers.
func (s *Spec) DefaultWorkload() string {
	if s.Model != nil {
		return declared.Model
	}
	return s.MainWorkload()
}
