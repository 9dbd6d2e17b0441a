package cli

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/renderer/html"

	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/reports"
)

func notified(t *testing.T, address string, night *results.Night) (errOut string) {
	t.Helper()
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	addNotifyFlag(cmd)
	var out strings.Builder
	cmd.SetErr(&out)
	t.Setenv(notifyVariable, address)
	to, err := webhook(cmd)
	if err != nil {
		t.Fatal(err)
	}
	notifyResult(cmd, to, night)
	return out.String()
}

func TestAWebhookReceivesTheResultWithoutMentions(t *testing.T) {
	var got struct{ Text string }
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || json.Unmarshal(body, &got) != nil || r.Header.Get("Content-Type") != "application/json" {
			t.Errorf("%s: %v", body, err)
		}
		if r.URL.Path == "/full" {
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}))
	defer server.Close()
	night := &results.Night{Status: 1, Tests: []results.NightTest{
		{Name: "etcd-register-kill", System: "etcd", Outcome: results.Invalid, Run: &results.NightRun{Headline: "<!channel> @room a stale read"}},
	}}
	if trouble := notified(t, server.URL+"/secret", night); trouble != "" {
		t.Error(trouble)
	}
	if !strings.Contains(got.Text, "a stale read") || !strings.Contains(got.Text, "etcd-register-kill") || strings.Contains(got.Text, "<") || strings.Contains(got.Text, "@room") {
		t.Errorf("received %q", got.Text)
	}
	if trouble := notified(t, server.URL+"/full", night); !strings.Contains(trouble, "429") || strings.Contains(trouble, "/full") {
		t.Errorf("a rejection: %q", trouble)
	}
	server.Close()
	if trouble := notified(t, server.URL+"/secret", night); trouble == "" || strings.Contains(trouble, "secret") {
		t.Errorf("no server: %q", trouble)
	}
}

func TestAnAddressOfAWebhookIsValidatedFirst(t *testing.T) {
	for _, address := range []string{"hooks.example/secret", "ftp://example/secret", "https://"} {
		cmd := &cobra.Command{}
		addNotifyFlag(cmd)
		if err := cmd.Flags().Set("notify", address); err != nil {
			t.Fatal(err)
		}
		if _, err := webhook(cmd); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", address, err)
		}
	}
}

func TestTextOfASystemStaysTextInAChat(t *testing.T) {
	var got struct{ Text string }
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if err := json.NewDecoder(r.Body).Decode(&got); err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	to, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	notifyResult(cmd, to, &reports.Run{
		Verdict: "invalid", Name: "mine", Dir: "/runs/mine", Command: "checker run --config /runs/mine/plan.yaml",
		Headline: "# panic: [a](http://a.test/) ![b](//b.test/b.png) <https://c.test|c> www.d.test e.test/x f@f.test " +
			"<@U1> <@&2> @alice #general **bold** _slanted_ `code` ~~gone~~ ||hidden|| &commat;all mailto:g",
	})
	var page strings.Builder
	source := []byte(got.Text)
	document := parser.New(parser.WithExtensions(extension.NewGFMParser())).Parse(source)
	if err := html.New(html.WithExtensions(extension.NewGFMHTMLRenderer())).Render(&page, source, document); err != nil {
		t.Fatal(err)
	}
	if tags := regexp.MustCompile(`<\w+`).FindAllString(page.String(), -1); len(tags) != 1 {
		t.Errorf("more than one paragraph of text: %s", &page)
	}
	// Slack and Discord also act on what Markdown does not know.
	if active := regexp.MustCompile(`[<|]|[@#]\w|://|\w\.test|mailto:\w`).FindString(got.Text); active != "" {
		t.Errorf("%q in %q", active, got.Text)
	}
	if !strings.Contains(got.Text, "panic: ") || !strings.Contains(got.Text, "checker run --config /runs/mine/plan.yaml") {
		t.Errorf("the text or the command was damaged: %q", got.Text)
	}
}
