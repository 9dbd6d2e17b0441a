package command

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestSecretsReachTheNodeButNoError(t *testing.T) {
	const value = `s3 "{{.x}}&cret`
	t.Setenv("PW", value)
	var received []string
	system, kv := openAt(t, `
name: mine
install: [sh, -c, 'test "$0" = "$PW"', secret(env:PW)]
ports: {client: {number: 1}}
start: [node, --password=secret(env:PW)]
env: [PW=secret(env:PW)]
client:
  headers: {Authorization: Bearer secret(env:PW)}
  get: {method: GET, path: '/kv?pw={{query "secret(env:PW)"}}', answers: [{status: 200, means: ok, value: body}]}
  put: {method: PUT, path: /kv, answers: [{status: 200, means: ok}]}
`, func(w http.ResponseWriter, r *http.Request) {
		received = []string{r.Header.Get("Authorization"), r.URL.Query().Get("pw")}
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, strings.Repeat(".", 190)+value) // where the excerpt ends
	})
	if _, err := kv.Get(t.Context(), "k"); err == nil || !strings.HasSuffix(err.Error(), ".REDACTED") {
		t.Errorf("the error is %v", err)
	}
	process := system.Process(pair{}, "n1")
	got := append(received, process.Argv[1], process.Env[0])
	if want := []string{"Bearer " + value, value, "--password=" + value, "PW=" + value}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
