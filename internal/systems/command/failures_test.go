package command

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/systems"
)

// commanded returns the capabilities of a file whose commands run calls.
func commanded(t *testing.T, keys string, run func(argv []string) string) systems.Capabilities {
	system, err := New(t.Context(), loaded(t, smallest+keys))
	if err != nil {
		t.Fatal(err)
	}
	can := systems.CapabilitiesOf(system)
	can.UseCommands(func(ctx context.Context, _ string, argv []string) (string, error) { return run(argv), ctx.Err() })
	return can
}

func TestACommandWhoseTemplateFailsDoesNotRun(t *testing.T) {
	for field, want := range map[string]string{"plain": "<nil>", "absent": `"absent"`, "binary": "zero byte"} {
		ran := false
		keys := "maintenance: {m: {first: {command: [ask]}, command: [do, '{{.Answer." + field + "}}']}}"
		can := commanded(t, keys, func(argv []string) string {
			ran = argv[0] == "do"
			return `{"plain": "a", "binary": "a\u0000--force"}`
		})
		err := can.Maintenance["m"](t.Context(), pair{}, "n1")
		if ran != (field == "plain") || ran != (err == nil) || !strings.Contains(fmt.Sprint(can.Mistake()), want) {
			t.Errorf("%s: ran: %t, %v; mistake: %v", field, ran, err, can.Mistake())
		}
	}
}

func TestAProcessWhoseTemplateFailsHasNoArguments(t *testing.T) {
	s := &System{spec: loaded(t, strings.Replace(smallest, "NODE={{.Node}}", "THIRD={{(index .Peers 2).Node}}", 1))}
	if p := s.Process(pair{}, "n1"); p.Argv != nil || p.Env != nil || !strings.Contains(fmt.Sprint(s.mistake()), "env[0]") {
		t.Errorf("%q, %q: %v", p.Argv, p.Env, s.mistake())
	}
}

func TestAConditionThatAlwaysFailsIsAMistakeUnlessItsFieldMayBeOmitted(t *testing.T) {
	for rules, want := range map[string]string{
		"{if: '{{.Answer.code}}', means: fail}, {means: ok}":     "<nil>",
		"{if: '{{.Answer.stored}}', means: ok}, {means: fail}":   "<nil>",
		"{if: '{{.Answer.written}}', means: ok}, {means: fail}":  `"written"`,
		"{if: '{{.Answer.too_busy}}', means: fail}, {means: ok}": `the answer has "tooBusy"`,
		"{if: '{{.Reply.code}}', means: fail}, {means: ok}":      "unknown name .Reply",
	} {
		s := &System{spec: loaded(t, smallest+"  cas: {method: PUT, path: /, answers: ["+rules+"]}")}
		for _, answer := range []string{`{"tooBusy": true}`, `{"stored": true, "node": 1}`} {
			_, _ = new(client).applyRules(s.spec.Client.CAS, new(http.Response), httpAnswer{data: []byte(answer)})
		}
		if err := s.mistake(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", rules, err, want)
		}
	}
}

const withDemotion = `
status: {command: [status], leader: '{{eq .Node "n1"}}'}
members:
  list: {command: [list], each: body, node: name, learner: '{{%s}}'}
  demote: {command: [demote]}
  promote: {command: [promote]}
`

var demotion = systems.MemberChange{Op: systems.DemoteMember, Node: "n2"}

func TestATemplateThatCannotReadALearnerIsAMistake(t *testing.T) {
	for learner, isMistake := range map[string]bool{
		".Answer.passive": false, ".Answer.standby": true, "not .Answer.votes": true, `eq .Answer.name "n9"`: false,
	} {
		second := `"votes": true`
		can := commanded(t, fmt.Sprintf(withDemotion, learner), func(argv []string) string {
			if argv[0] == "demote" {
				second = `"passive": true`
			}
			return `[{"name": "n1", "votes": true}, {"name": "n2", ` + second + `}]`
		})
		if err := can.Membership.Change(t.Context(), pair{}, demotion); err != nil || can.Mistake() != nil {
			t.Fatal(err, can.Mistake())
		}
		if _, err := can.Membership.Members(t.Context(), pair{}, "n1"); err != nil || (can.Mistake() != nil) != isMistake {
			t.Errorf("%s: %v; mistake: %v", learner, err, can.Mistake())
		}
	}
}

func TestSlowCommandsChangeTheMembersWithinTheirTimeout(t *testing.T) {
	for _, c := range []struct {
		takes    time.Duration
		key      string
		succeeds bool
	}{{2 * time.Second, "", true}, {6 * time.Second, "", false}, {6 * time.Second, "  timeout: 7s", true}} {
		synctest.Test(t, func(t *testing.T) {
			can := commanded(t, fmt.Sprintf(withDemotion, "false")+c.key, func(argv []string) string {
				if argv[0] != "status" {
					time.Sleep(c.takes)
				}
				return `[{"name": "n1"}, {"name": "n2"}]`
			})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := can.Membership.Change(ctx, pair{}, demotion); (err == nil) != c.succeeds {
				t.Errorf("%+v: %v", c, err)
			}
		})
	}
}

func TestAModeMeansWhatItMeansToChmodAlsoInTheSavedCopy(t *testing.T) {
	for written, want := range map[string]uint32{
		"755": 0o755, `"0755"`: 0o755, `"644"`: 0o644, "0600": 0o600, "0o620": 0o620, "400": 0o400, "0": 0, "0420": 0o420,
		"493": 0o755, "420": 0o644, "256": 0o400, "511": 0o777, "504": 0o770,
	} {
		files := "files: [{from: sh, mode: " + written + "}]"
		path := filepath.Join(t.TempDir(), "copy.yaml")
		if err := loaded(t, smallest+files+"\nreleases: {b: {"+files+"}}").Save(path); err != nil {
			t.Fatal(err)
		}
		spec, err := Load(path)
		if err != nil {
			t.Fatal(err)
		}
		if got, other := spec.Files[0].Mode, spec.Releases["b"].Files[0].Mode; got != want || other != want {
			t.Errorf("%s: %o and %o, want %o", written, got, other, want)
		}
	}
	if _, err := load(t, smallest+"files: [{from: sh, mode: u+x}]"); !strings.Contains(fmt.Sprint(err), "octal digits") {
		t.Error(err)
	}
}
