package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"go.yaml.in/yaml/v4"
)

// ErrEmpty is the error of a text that has nothing but blanks, comments and empty documents.
var ErrEmpty = errors.New("the file is empty, or has only comments")

// Decode decodes the only document of a text after [Expand]. Whatever would be skipped is an error: a key that the
// target does not have, a second document, and what [CheckItems] finds. A text without content gives [ErrEmpty],
// because it is usually the output of a program that has failed.
func Decode(text []byte, target any) error {
	return decode(text, &document{target: target, checksItems: true})
}

// DecodeSaved is like [Decode] without [CheckItems]. It is for the kinds of file that a run saves, which must open even
// if no new run may use them.
func DecodeSaved(text []byte, target any) error { return decode(text, &document{target: target}) }

func decode(text []byte, first *document) error {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	err := decoder.Decode(first)
	if first.err != nil {
		return first.err
	}
	if err == nil {
		err = checkEnd(decoder)
	}
	if errors.Is(err, io.EOF) || err == nil && !first.hasContent {
		return ErrEmpty
	}
	return err
}

// checkEnd returns an error if a further document follows. Empty documents do not count, because editors and templates
// leave a --- at the end of a file.
func checkEnd(decoder *yaml.Decoder) error {
	const advice = "which would be ignored: move its content into the first document, and remove the --- between them"
	for {
		var next yaml.Node
		err := decoder.Decode(&next)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("the file has a second document with a mistake (%w), %s", err, advice)
		case !isEmpty(next.Content[0]):
			return fmt.Errorf("line %d begins a second document, %s", next.Content[0].Line, advice)
		}
	}
}

func isEmpty(node *yaml.Node) bool {
	return IsNull(node) || node.Kind == yaml.MappingNode && len(node.Content) == 0
}

// IsNull reports whether a file has left out a value, or has written it as ~ or null.
func IsNull(node *yaml.Node) bool { return node.Kind == yaml.ScalarNode && node.ShortTag() == "!!null" }

// conditions are the keys that narrow an item of a list, such as a rule for an answer, a known finding or a step.
var conditions = []string{"if", "match", "status", "when", "until", "log", "rule", "fault", "cause"}

// CheckItems returns an error for the first item of a list below a node that is empty, or that has a condition without
// a value. The decoder would leave out the item, or let it apply without its condition.
func CheckItems(node *yaml.Node) error {
	for _, child := range node.Content {
		if node.Kind == yaml.SequenceNode {
			if err := checkItem(child); err != nil {
				return err
			}
		}
		if err := CheckItems(child); err != nil {
			return err
		}
	}
	return nil
}

func checkItem(item *yaml.Node) error {
	if IsNull(item) {
		return fmt.Errorf("line %d: an item of the list is empty: remove it, or put it in quotes if it is null or has a #",
			item.Line)
	}
	for pairs := item.Content; item.Kind == yaml.MappingNode && len(pairs) >= 2; pairs = pairs[2:] {
		if slices.Contains(conditions, pairs[0].Value) && IsNull(pairs[1]) {
			return EmptyValue(pairs[0].Line, pairs[0].Value)
		}
	}
	return nil
}

// ErrEmptyValue is within the error of [EmptyValue].
var ErrEmptyValue = errors.New("remove that key, or give it a value, in quotes if it has a #")

// EmptyValue returns the error of a key without a value, as in "log: #124 from the cache", which YAML reads as a
// comment.
func EmptyValue(line int, key string) error {
	return fmt.Errorf("line %d: %s is empty: %w", line, key, ErrEmptyValue)
}

// document decodes the first document of a text.
type document struct {
	target      any
	checksItems bool
	// hasContent stays false if the document is null, because the decoder does not pass that on.
	hasContent bool
	// err is kept here, because the decoder would put the first line of the document in front of the line that it names.
	err error
}

// UnmarshalYAML has the signature with a function, because only that one keeps rejecting unknown keys.
func (d *document) UnmarshalYAML(decode func(any) error) error {
	d.err = d.fill(decode)
	return d.err
}

func (d *document) fill(decode func(any) error) error {
	var root Root
	if err := decode(&root); err != nil {
		return err
	}
	d.hasContent = true
	if err := Expand(root.Node); err != nil {
		return err
	}
	if d.checksItems {
		if err := CheckItems(root.Node); err != nil {
			return err
		}
	}
	if own, decodesItself := d.target.(interface{ UnmarshalYAML(func(any) error) error }); decodesItself {
		return own.UnmarshalYAML(decode)
	}
	return decode(d.target)
}
