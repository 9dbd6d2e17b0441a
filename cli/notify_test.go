package cli

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/reports"
)

func notified(t *testing.T, address string, night *reports.Night) (errOut string) {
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
	notifyNight(cmd, to, night)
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
	night := &reports.Night{Status: 1, Tests: []reports.NightTest{
		{Name: "etcd-register-kill", System: "etcd", Outcome: reports.Invalid, Run: &reports.NightRun{Digest: reports.Digest{Headline: "<!channel> @room a stale read"}}},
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
