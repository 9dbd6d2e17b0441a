package command

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
)

// portRecorder is a cluster that notes the ports which clients dial.
type portRecorder struct {
	pair
	dialed *[]string
}

func (p portRecorder) Dial(from, to, port string) string {
	if from == clusters.Client {
		*p.dialed = append(*p.dialed, port)
	}
	return p.pair.Dial(from, to, port)
}

func TestEveryCallGoesToThePortThatItNames(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"term": 1, "leads": true}`)
	}))
	defer server.Close()
	const calls = `
form: [{method: POST, path: /init%[1]s}]
status: {method: GET, path: /status, term: term, leader: '{{.Answer.leads}}'%[1]s}
state: {method: GET, path: /state, at: term, parts: {all: leads}%[1]s}
`
	withPort := strings.Replace(smallest, "ports:\n", "ports:\n  admin: {number: 9000}\n", 1)
	for key, want := range map[string]string{"": "client", ", port: admin": "admin"} {
		system, err := newSystem(loaded(t, withPort+fmt.Sprintf(calls, key)))
		if err != nil {
			t.Fatal(err)
		}
		cluster := portRecorder{pair{client: server.Listener.Addr().String()}, new([]string)}
		formErr := system.form(t.Context(), cluster, nil)
		_, statusErr := system.status(t.Context(), cluster, "n1")
		_, stateErr := system.state(t.Context(), cluster, "n1")
		if formErr != nil || statusErr != nil || stateErr != nil || !slices.Equal(*cluster.dialed, []string{want, want, want}) {
			t.Errorf("%q: dialed %q: %v, %v, %v", key, *cluster.dialed, formErr, statusErr, stateErr)
		}
	}
}
