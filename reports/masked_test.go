package reports

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestNoReportShowsAnObviousSecret(t *testing.T) {
	const system = "env: [DB_PASSWORD=swordfish-1]\nstart: [node, --token, swordfish-2, --seal=swordfish6X9q]\n"
	r := invalidRun(200)
	r.Dir = t.TempDir()
	r.Logs = map[string]string{r.Nodes[0]: filepath.Join(r.Dir, "db.log")}
	var log strings.Builder
	for at := time.Duration(0); at < r.end(); at += r.end() / 200 {
		log.WriteString(r.Started.Add(at).Format(time.RFC3339Nano) + " login with swordfish-2\n")
	}
	for name, text := range map[string]string{"system.yaml": system, "db.log": log.String()} {
		if err := os.WriteFile(filepath.Join(r.Dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r.Inputs, r.Elsewhere = []Field{{"system.yaml", system}}, "checker run"
	r.Plan = append(r.Plan, Field{"node-env", "MODE=a,API_KEY=swordfish-3"})
	r.Headline += " Refused swordfish-1."
	r.Notes = append(r.Notes, "n1 exited: dial pg://app:swordfish-4@db")
	r.Results = append(r.Results, checkers.Result{Checker: "logs", Verdict: checkers.Invalid, Summary: "panic: swordfish-1"})
	for i := range r.History {
		if r.History[i].Process >= 0 && r.History[i].Error != "" {
			r.History[i].Error = "401: Bearer swordfish-5"
		} else if r.History[i].Type == histories.OK {
			r.History[i].Earlier = &[]histories.Attempt{{Error: "401: Bearer swordfish-7"}}
		}
	}
	for name, write := range map[string]func(io.Writer, *Run) error{
		"html": WriteHTML, "summary": WriteSummary, "junit": WriteJUnit, "text": plainText, "message": WriteMessage,
		"annotations": WriteAnnotations,
	} {
		text := written(t, write, r)
		for _, download := range regexp.MustCompile(`octet-stream;base64,(\w+)`).FindAllStringSubmatch(text, -1) {
			decoded, _ := base64.RawStdEncoding.DecodeString(download[1])
			text += string(decoded)
		}
		if at := strings.Index(text, "swordfish"); at >= 0 {
			t.Errorf("%s shows %q", name, text[max(0, at-60):at+11])
		}
		wants(t, text, "REDACTED")
		if name == "html" {
			wants(t, text, "login with REDACTED", "the secrets that system.yaml shows as REDACTED")
		}
	}
	for _, e := range r.masked().History {
		if event, _ := json.Marshal(e); bytes.Contains(event, []byte("swordfish")) {
			t.Fatalf("the time axis would show %s", event)
		}
	}
	if !strings.Contains(r.Headline, "swordfish-1") || r.Inputs[0].Value != system {
		t.Error("a writer changed its input")
	}
}

func TestNoReportOfANightShowsAnObviousSecret(t *testing.T) {
	night := &results.Night{Status: 3, Tests: []results.NightTest{{Name: "mine", Outcome: results.Failed, Why: "install: login --password swordfish"}}}
	for name, write := range map[string]func(io.Writer, *results.Night) error{
		"html": WriteHTML, "summary": WriteSummary, "junit": WriteJUnit, "message": WriteMessage,
		"text": func(w io.Writer, n *results.Night) error { return WriteText(w, n, false) },
	} {
		var text strings.Builder
		if err := write(&text, night); err != nil || strings.Contains(text.String(), "swordfish") {
			t.Errorf("%s: %v\n%.2000s", name, err, &text)
		}
	}
}
