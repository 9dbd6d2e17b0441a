package yamlfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v4"
)

// ErrEmpty is the error of a text that has nothing but blanks, comments and empty documents.
var ErrEmpty = errors.New("the file is empty, or has only comments")

// Decode decodes the only document of a text after [Expand]. Whatever would be skipped is an error: a key that the
// target does not have, a second document, and what [CheckValues] and [CheckConditions] find. A text without content
// gives [ErrEmpty], because it is usually the output of a program that has failed.
func Decode(text []byte, target any) error {
	return decode(text, &document{target: target, checksValues: true})
}

// DecodeSaved is like [Decode] without those two checks. It is for the kinds of file that a run saves, which must open
// even if no new run may use them.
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
	return WithCharacter(err, text)
}

// WithCharacter adds to a syntax error the character at which the parser has stopped, or a non-breaking space before
// it, because the user may not see them. It returns any other error as it is.
func WithCharacter(err error, text []byte) error {
	wrong, ok := errors.AsType[*yaml.LoadError](err)
	if !ok || wrong.Stage != yaml.ScannerStage && wrong.Stage != yaml.ParserStage {
		return err
	}
	characters := bytes.Runes(text)
	if wrong.Mark.Index >= len(characters) {
		return err
	}
	before, _, hasSpace := strings.CutLast(string(characters[:wrong.Mark.Index+1]), "\u00a0")
	if hasSpace {
		return fmt.Errorf("%w (line %d has a non-breaking space)", err, 1+strings.Count(before, "\n"))
	}
	return fmt.Errorf("%w (at %q)", err, characters[wrong.Mark.Index])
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

// document decodes the first document of a text.
type document struct {
	target       any
	checksValues bool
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
	if err := checkSpaces(root.Node); err != nil {
		return err
	}
	if d.checksValues {
		if err := cmp.Or(CheckValues(root.Node), CheckConditions(root.Node)); err != nil {
			return err
		}
	}
	if own, decodesItself := d.target.(interface{ UnmarshalYAML(func(any) error) error }); decodesItself {
		return own.UnmarshalYAML(decode)
	}
	return decode(d.target)
}
