package yamlfile

import (
	"errors"
	"strings"
	"testing"
)

// hasText reports whether an error contains a text, or whether there is none if the text is empty.
func hasText(err error, text string) bool {
	if err == nil {
		return text == ""
	}
	return text != "" && strings.Contains(err.Error(), text)
}

func TestASecondDocumentIsRefusedUnlessItIsEmpty(t *testing.T) {
	for text, want := range map[string]string{
		"a: 1":                      "",
		"---\na: 1\n---\n# nothing": "",
		"a: 1\n...\n":               "",
		"a: 1\nb: |\n  ---\n  text": "",
		"a: 1\n---\na: 2":           "line 3 begins a second document",
		"---\n---\na: 2":            "line 3 begins a second document",
		"a: 1\r\n---\r\n- 2\r\n":    "line 3 begins a second document",
		"a: 1\n---\n---\na: 2":      "line 4 begins a second document",
		"a: 1\n...\n--- text":       "line 3 begins a second document",
		"a: 1\n---\na: [unfinished": "a second document with a mistake",
	} {
		for _, decode := range []func([]byte, any) error{Decode, DecodeSaved} {
			if err := decode([]byte(text), new(map[string]any)); !hasText(err, want) {
				t.Errorf("%q: %v, want %q", text, err, want)
			}
		}
	}
}

func TestATextWithoutContentIsEmpty(t *testing.T) {
	for text, want := range map[string]bool{
		"": true, " \r\n\n": true, "# a comment\n": true, "\ufeff": true, "\xff\xfe": true, "\xff\xfe#\x00": true,
		"---\n": true, "---\n# a comment\n---\n...\n": true, "null\n": true, "~": true,
		"{}": false, "\ufeffa: 1": false,
	} {
		if err := Decode([]byte(text), new(map[string]any)); errors.Is(err, ErrEmpty) != want || !want && err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestAnEmptyItemValueOrConditionIsRefusedUnlessARunHasSavedIt(t *testing.T) {
	for text, want := range map[string]string{
		"a:\n- one\n- #two":                   "line 3: an item of the list is empty",
		"a: {b: [[one, null]]}":               "line 1: an item of the list is empty",
		"a:\n- means: ok\n  match: #4 failed": "line 3: match is empty",
		"a:\n- {when: ~}":                     "line 2: when is empty",
		"a: ['', 'null', {match: '#4'}]":      "",
		"a: [{match: ''}]":                    "line 1: match is empty",
		"a:\n- {when: {log: ''}}":             "line 2: when is empty",
		"a:\n- {until: {}}":                   "line 2: until is empty",
		"a: [{when: {log: x}, target: ''}]":   "",
		"a: [{note: }]":                       "line 1: note is empty",
		"a:\n  b: #4 failed":                  "line 2: b is empty",
		"a:\n#- one\nb: 1":                    "line 1: a is empty",
		"{status: null, a: '', b: [], c: {}}": "",
		"known:":                              "",
		"x-unused: [~]":                       "",
	} {
		err := Decode([]byte(text), new(map[string]any))
		if !hasText(err, want) || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
		if err := DecodeSaved([]byte(text), new(map[string]any)); err != nil {
			t.Errorf("the saved %q: %v", text, err)
		}
	}
}

func TestAKeyThatOccursTwiceIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"a:\n  b: 1\n  'b': 2":              "line 3: the key b occurs twice, first in line 2",
		"a: [{b: 1}, {b: 2}]":               "",
		"x-a: &a {b: 1}\na: {<<: *a, b: 2}": "",
	} {
		if err := Decode([]byte(text), new(Root)); !hasText(err, want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestACharacterThatLooksHarmlessIsNamed(t *testing.T) {
	for text, want := range map[string]string{
		"ü:\n\tb: 1\n":                         `(at '\t')`,
		"a:\r\n  b: 1\r\n\tc: 1\r\n":           `(at '\t')`,
		"```yaml\na: 1\n```\n":                 "(at '`')",
		"a:\n\u00a0\u00a0b: 1\n":               "line 2 has a non-breaking space",
		"a:\u00a01\nb: 2\n":                    "line 1 has a non-breaking space",
		"a:\n  -\u00a0x\n":                     "line 2 has a non-breaking space",
		"a:\n  b:\u00a01\n":                    "line 2 has a non-breaking space",
		"a: |\n  ```\n  \tx\n  ```\n":          "",
		"a: 5\u00a0km # \u00a0\nb: '\u00a0'\n": "",
		"{\n\t\"a\": 1\n}\n":                   "",
	} {
		if err := Decode([]byte(text), new(map[string]any)); !hasText(err, want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
