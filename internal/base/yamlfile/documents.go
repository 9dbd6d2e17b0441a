package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/announce"
)

// Decode decodes the only document of a text after [Expand]. A key that the target does not have is an error, and so is
// a second document, which would otherwise be lost. If the text has no document, the error is [io.EOF].
func Decode(text []byte, target any) error {
	second, err := decode(text, target)
	if err == nil && second != "" {
		return fmt.Errorf("%s, which would be ignored: %s", second, joinAdvice)
	}
	return err
}

// DecodeFirst is like [Decode], but only warns of a second document. It is for the kinds of file in which a release has
// accepted one. name says in the warning which file is meant.
func DecodeFirst(name string, text []byte, target any) error {
	second, err := decode(text, target)
	if err == nil && second != "" {
		announce.Warning("%s: %s, which is ignored: %s", name, second, joinAdvice)
	}
	return err
}

const joinAdvice = "move its content into the first document, and remove the --- between them"

// decode decodes the first document. second says where a further one begins, and is empty if there is none. Empty
// documents do not count, because editors and templates leave a --- at the end of a file.
func decode(text []byte, target any) (second string, err error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&document{target}); err != nil {
		return "", err
	}
	for {
		var next yaml.Node
		err := decoder.Decode(&next)
		switch {
		case errors.Is(err, io.EOF):
			return "", nil
		case err != nil:
			return fmt.Sprintf("the file has a second document with a mistake (%v)", err), nil
		case !isEmpty(next.Content[0]):
			return fmt.Sprintf("line %d begins a second document", next.Content[0].Line), nil
		}
	}
}

func isEmpty(node *yaml.Node) bool {
	return node.ShortTag() == "!!null" || node.Kind == yaml.MappingNode && len(node.Content) == 0
}

type document struct{ target any }

// UnmarshalYAML has the signature with a function, because only that one keeps rejecting unknown keys.
func (d document) UnmarshalYAML(decode func(any) error) error {
	var root Root
	if err := decode(&root); err != nil {
		return err
	}
	if err := Expand(root.Node); err != nil {
		return err
	}
	return decode(d.target)
}
