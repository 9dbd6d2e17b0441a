package agent

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
)

func TestADepositedGRPCCallIsJudgedByItsCode(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", r.Header.Get("Code"))
	}))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	defer server.Close()
	for code, want := range map[string]bool{"0": true, "5": true, "14": false, "": false} {
		headers := http.Header{"Content-Type": {"application/grpc"}, "Code": {code}}
		_, err := send(t.Context(), clusters.Action{Method: http.MethodPost, URL: server.URL, Headers: headers})
		if (err == nil) != want {
			t.Errorf("the code %q gives %v", code, err)
		}
	}
}
