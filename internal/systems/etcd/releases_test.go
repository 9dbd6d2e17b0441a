package etcd

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// upgraded is a cluster of a member in each of these releases.
func upgraded(t *testing.T, releases ...string) (c *several, enabled *string) {
	c, enabled = &several{addresses: make(map[string]string)}, new(string)
	for i, release := range releases {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			storage := release
			switch {
			case r.URL.Path == "/v3/maintenance/downgrade":
				*enabled = string(body)
				_, _ = io.WriteString(w, "{}")
				return
			case *enabled != "":
				storage = "3.5.0"
			}
			_, _ = fmt.Fprintf(w, `{"etcdserver":%q,"etcdcluster":"3.5.0","storage":%q}`, release, storage)
		}))
		t.Cleanup(server.Close)
		c.addresses[fmt.Sprintf("n%d", i+1)] = strings.TrimPrefix(server.URL, "http://")
	}
	return c, enabled
}

func TestMembersReturnToAnEarlierReleaseOnlyWhereEtcdSupportsIt(t *testing.T) {
	for name, c := range map[string]struct {
		first    string
		now      []string
		want     string // in the error
		enabling bool
	}{
		"another patch release":           {"3.5.2", []string{"3.5.9", "3.5.9"}, "", false},
		"a cluster with both":             {"3.4.23", []string{"3.5.9", "3.4.23"}, "", false},
		"from 3.5, which all have":        {"3.4.23", []string{"3.5.9", "3.5.9"}, "cannot return from 3.5 to 3.4", false},
		"from 3.6, which all have":        {"3.5.17", []string{"3.6.0", "3.6.0"}, "", true},
		"over two releases":               {"3.4.23", []string{"3.6.0", "3.6.0"}, "cannot return from 3.6 to 3.4", false},
		"to a release that has no number": {"main", []string{"3.6.0"}, "names no release", false},
	} {
		program := filepath.Join(t.TempDir(), "etcd")
		if err := os.WriteFile(program, []byte("#!/bin/sh\necho etcd Version: "+c.first), 0o755); err != nil {
			t.Fatal(err)
		}
		s, err := New(t.Context(), Options{Binary: program})
		if err != nil {
			t.Fatal(err)
		}
		cluster, enabled := upgraded(t, c.now...)
		err = s.downgrade(t.Context(), cluster)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
		if (*enabled != "") != c.enabling {
			t.Errorf("%s: enabled by %q", name, *enabled)
		}
		if release, err := s.release(t.Context(), cluster, "n1"); err != nil || release != c.now[0] {
			t.Errorf("%s: n1 reports %s, %v", name, release, err)
		}
	}
}
