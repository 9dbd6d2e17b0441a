package store

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// alone applies each command at once.
type alone struct{ store *Store }

func (a alone) Do(_ context.Context, _ Command, encoded []byte) (Result, error) {
	return a.store.Apply(a.store.State().Applied+1, encoded), nil
}
func (alone) Status() Status { return Status{Leads: true, Term: 2} }

func TestAKeyIsInTheGroupOfItsChecksum(t *testing.T) {
	var list []Group
	for range 5 {
		s := New()
		list = append(list, Group{s, alone{s}})
	}
	for _, c := range []struct {
		groups                   []Group
		method, path, body, want string
	}{
		{list, "POST", "/do", `{"op":"put","key":"123456789","value":"8"}`, `"done":true`}, // 0xCBF43926 % 5 = 2
		{list, "GET", "/here?key=123456789", "", `"value":"8"`},
		{list, "GET", "/state", "", `{"group":3,"applied":1,`},
		{list, "GET", "/status", "", `{"groups":[{"group":1,"leads":true,"leader":"","term":2,"last":0,"commit":0,"snapshot":0},{"group":2,`},
		{list[:1], "GET", "/status", "", `{"leads":true,"leader":"","term":2,"last":0,"commit":0,"snapshot":0}`},
	} {
		w := httptest.NewRecorder()
		GroupsHandler(c.groups).ServeHTTP(w, httptest.NewRequest(c.method, c.path, strings.NewReader(c.body)))
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: %d %s, want %s", c.path, w.Code, w.Body, c.want)
		}
	}
}
