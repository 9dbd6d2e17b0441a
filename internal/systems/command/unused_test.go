package command

import (
	"fmt"
	"strings"
	"testing"
)

const bareSystem = "name: x\nports: {client: {number: 1}}\nclient: {program: [client]}\n"

// wantRefusal demands that a file opens, and that a new run refuses it with a text. An empty text demands no refusal.
func wantRefusal(t *testing.T, text, want string) {
	t.Helper()
	spec, err := Parse("mine.yaml", []byte(text), ".")
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	if err := spec.Check(nil); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want %q in\n%s", err, want, text)
	}
}

func TestAPartThatARunWouldSkipIsRefused(t *testing.T) {
	const tick = "start: [node, '{{.Setting \"tick\"}}']\n"
	for text, want := range map[string]string{
		"start: [node]\nknown:":                              "",
		"start: [node]\nknown: [{kind: g0}, ~]":              "line 5: an item of the list is empty",
		"start: [node]\nknown: [{kind: g0, log: ''}]":        "line 5: log is empty",
		"start: [node]\nleader-line: # became leader":        "line 5: leader-line is empty",
		"start: [node]\nstatus:":                             "line 5: status is empty",
		"start: [node]\nstatus: null":                        "",
		"start: [node]\nenv: {A: 1, A: 2}":                   "line 5: the key A occurs twice",
		"start: [node]\nenv:\n  A: #1":                       "line 6: A is empty",
		"start: [node]\nenv: {A: '', B: 2}":                  "",
		"start: [node, --peer, null]":                        "line 4: an item of the list is empty",
		"start: [node]\ncreates-data: true":                  "line 5: creates-data: it has no effect",
		"start: [node]\nauthority: secret(file:ca.pem)":      "line 5: authority: it has no effect",
		"start: [node]\nproto-paths: [protos]":               "line 5: proto-paths: it has no effect",
		tick + "vary: {tick: [1, 2]}":                        "",
		tick + "vary: {tick: [1], tic: [1]}":                 "line 5: vary.tic: its values have no effect",
		tick + "vary: {tick: [1], tic: [1]}\ncopy-of: {}":    "",
		"start: ['{{$.Setting (print 1)}}']\nvary: {1: [a]}": "",
	} {
		wantRefusal(t, bareSystem+text, want)
	}
}

func TestAnEmptyConditionOfAnAnswerIsRefusedUnlessARunHasSavedIt(t *testing.T) {
	const system = `name: x
ports: {client: {number: 1}}
start: [node]
client:
  put: {method: PUT, path: '/{{.Key}}', body: '{{.Value}}', answers: [{status: 200, means: ok}]}
  get: {method: GET, path: '/{{.Key}}', answers: [{status: 200, %s means: ok, value: body}]}
`
	wantRefusal(t, fmt.Sprintf(system, "match: '',"), "line 6: match is empty")
	wantRefusal(t, fmt.Sprintf(system, "if: '',"), "line 6: if is empty")
	spec, err := Parse("mine.yaml", fmt.Appendf(nil, system, ""), ".")
	if err != nil {
		t.Fatal(err)
	}
	saved, err := spec.marshal()
	if err != nil {
		t.Fatal(err)
	}
	wantRefusal(t, string(saved), "")
}

func TestAMistakeNamesOnlyItsOwnLine(t *testing.T) {
	_, err := Parse("mine.yaml", []byte(bareSystem+"start: [node]\nenv: {A: [1]}"), ".")
	if err == nil || !strings.HasPrefix(err.Error(), "mine.yaml: line 5: env: ") {
		t.Errorf("the error is %v", err)
	}
}

// manySettings returns a file in which the second value of one setting selects a wrong branch.
func manySettings(count, wrong int) []byte {
	var vary, env strings.Builder
	for i := range count {
		fmt.Fprintf(&vary, "  s%d: [1, 2]\n", i)
		fmt.Fprintf(&env, "  V%d: '{{if and (eq (.Setting \"s%[1]d\") 2) (eq %[1]d %d)}}{{.Misspelt}}{{end}}'\n", i, wrong)
	}
	return fmt.Appendf(nil, "%sstart: [node]\nvary:\n%senv:\n%s", bareSystem, &vary, &env)
}

func TestTheSettingThatSelectsAWrongBranchIsNamedAmongMany(t *testing.T) {
	for _, wrong := range []int{0, 17, 69} {
		_, err := Parse("mine.yaml", manySettings(70, wrong), ".")
		if want := fmt.Sprintf("with s%d=2: ", wrong); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %q", err, want)
		}
	}
}

func TestTheWorkOfReadingAFileGrowsOnlyWithItsSettingsAndKnownFindings(t *testing.T) {
	allocations := func(count int) float64 {
		text := append(manySettings(count, -1), "known:\n"...)
		for i := range 5 * count {
			text = fmt.Appendf(text, "- {kind: crash, match: bug%d}\n", i)
		}
		return testing.AllocsPerRun(1, func() {
			wantRefusal(t, string(text), "")
		})
	}
	if few, many := allocations(40), allocations(240); many > 8*few {
		t.Errorf("six times the entries need %.0f allocations instead of %.0f", many, few)
	}
}
