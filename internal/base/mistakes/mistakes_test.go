package mistakes

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"
)

type step struct {
	At     time.Duration     `yaml:"at"`
	Target string            `yaml:"target,omitempty"`
	Params map[string]string `yaml:"params"`
}

type file struct {
	Steps []step   `yaml:"steps"`
	Names []string `yaml:"names"`
	Nodes int      `yaml:"nodes"`
	Share float64  `yaml:"share"`
	Keep  bool     `yaml:"keep"`
	Limit `yaml:",inline"`
}

type Limit struct {
	Most uint64 `yaml:"most"`
}

func TestAMistakeInAFileIsExplainedWithoutGoTypes(t *testing.T) {
	for text, want := range map[string]string{
		"steps: [{at: soon}]":          `line 1: "soon", want a duration with a unit, such as 500ms or 30s`,
		"steps: [{at: 5}]":             `line 1: "5", want a duration with a unit`,
		"steps: [{tarket: n1}]":        `line 1: unknown key "tarket"; did you mean "target"?`,
		"nothing: 1":                   `unknown key "nothing"; there are keep, most, names, nodes, share, steps`,
		"steps: kill":                  `"kill", want a list`,
		"steps: [kill]":                `"kill", want keys with values: at, params, target`,
		"steps: [{target: [n1, n2]}]":  `a list, want a text`,
		"steps: [{params: [a]}]":       `a list, want keys with values`,
		"names: {a: 1}":                `keys with values, want a list`,
		"nodes: many":                  `"many", want a whole number`,
		"most: -1":                     `"-1", want a whole number`,
		"share: half":                  `"half", want a number`,
		"keep: 7":                      `"7", want true or false`,
		"nodes: many\nsteps: [{a: 1}]": `line 1: "many", want a whole number; line 2: unknown key "a"`,
		"":                             "the file is empty",
		"steps: [":                     "did not find expected node content",
	} {
		var into file
		decoder := yaml.NewDecoder(strings.NewReader(text))
		decoder.KnownFields(true)
		err := decoder.Decode(&into)
		if err == nil {
			t.Errorf("%q is accepted", text)
			continue
		}
		if got := InYAML(err, reflect.TypeFor[file]()).Error(); !strings.Contains(got, want) || strings.Contains(got, "mistakes.") {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestQuotesAreBlamedOnlyIfTheyAreTheMistake(t *testing.T) {
	for text, want := range map[string]bool{
		`nodes: "3"`: true, `most: '123456789012345'`: true, `share: "0.5"`: true, `share: "1"`: true, `keep: "true"`: true,
		`nodes: "many"`: false, `nodes: "1.5"`: false, `most: -1`: false, `keep: "7"`: false, `steps: [{at: "5"}]`: false,
	} {
		err := InYAML(yaml.Unmarshal([]byte(text), new(file)), reflect.TypeFor[file]())
		if strings.HasSuffix(err.Error(), " without quotes") != want {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestTheNearestNameIsCloseOrNone(t *testing.T) {
	known := []string{"time-limit", "run", "rate"}
	for name, want := range map[string]string{"time-limt": "time-limit", "rn": "run", "Rate": "rate", "zebra": "", "": "",
		"rtae": "rate", "TIME_LIMIT": "time-limit", "timeLimit": "time-limit", "nur": ""} {
		got, found := Nearest(name, known)
		if !found {
			got = ""
		}
		if got != want {
			t.Errorf("%q: %q, want %q", name, got, want)
		}
	}
	if _, found := Nearest("run", nil); found {
		t.Error("a name of none")
	}
}

func TestATemplateWithoutQuotesIsFoundInItsLine(t *testing.T) {
	for text, want := range map[string]string{
		"start:\n- node\n- {{.Dir}}/x\n":                              "line 3:",
		"a: 1\r\ndata: {{.Dir}}\r\n":                                  "line 2:",
		"a: '{{.Dir}}'\nstart: [node, --at={{.Listen \"peer\"}}]":     "line 2:",
		"start:\n- --dir={{.Dir}}\n- '{{.Dir}}/x'\n- [\"{{.Node}}\"]": "",
		"text: |\n  {{.Dir}}\n# {{.Dir}}\n":                           "",
		"start: [":                                                    "",
	} {
		err := UnquotedTemplate([]byte(text))
		if (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
