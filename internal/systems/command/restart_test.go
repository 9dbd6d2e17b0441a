package command

import (
	"errors"
	"strings"
	"testing"
)

func TestARestartedNodeGetsItsStepsOnceAndNothingElseBefore(t *testing.T) {
	s := newScriptedServer(t, sealed, map[string]string{
		"/init": `200 {"keys": ["a2V5LTMzMw=="], "auth": {"token": "token-333"}}`, "/kv/k": "204", "/login": "503",
	})
	system := s.System.(*System)
	s.can.Starting("n1")
	if err := errors.Join(system.makeReady(t.Context(), s.cluster, "n1"), s.can.Form(t.Context(), s.cluster, nil)); err != nil {
		t.Fatal(err)
	}
	s.expect(t, "/init")
	s.can.Starting("n1")
	if err := system.makeReady(t.Context(), s.cluster, "n1"); err == nil || !strings.Contains(err.Error(), "after-restart[1]") {
		t.Errorf("a node whose step fails is ready: %v", err)
	}
	s.expect(t, "/unseal key-333 token-333", "/login token-333")
	s.setAnswer("/login", "200 own")
	for _, node := range []string{"n1", "n2"} {
		if _, err := s.client(t, node).Put(t.Context(), "k", 1); err != nil {
			t.Fatal(err)
		}
	}
	s.expect(t, "/login token-333", "/kv/k 1 own", "/kv/k 1 token-333")
}
