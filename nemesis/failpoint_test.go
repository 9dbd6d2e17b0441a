//go:build linux

package nemesis

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
)

// pointServer serves the failpoint "save" as gofail does.
type pointServer struct {
	mu      sync.Mutex
	value   string
	count   int    // how often it is reached
	replace string // what it is set to, whatever is asked
	set     func(value string)
}

func (s *pointServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := strings.TrimPrefix(r.URL.Path, "/")
	switch {
	case name == "":
		_, _ = fmt.Fprintf(w, "load=\nsave=%s\n", s.value)
	case !strings.HasPrefix(name, "save"):
		http.Error(w, "failpoint: failpoint does not exist", http.StatusNotFound)
	case r.Method == http.MethodPut:
		body, _ := io.ReadAll(r.Body)
		if s.value = string(body); s.replace != "" {
			s.value = s.replace
		}
		if s.set != nil {
			s.set(s.value)
		}
	case s.value == "":
		http.Error(w, "failpoint: failpoint is disabled", http.StatusNotFound)
	case r.Method == http.MethodDelete:
		s.value = ""
	case name == "save/count":
		_, _ = fmt.Fprint(w, s.count)
	default:
		_, _ = fmt.Fprintln(w, s.value)
	}
}

func pointAt(name, value string) Step {
	return Step{Fault: "failpoint", Target: "n1", Duration: short, Params: map[string]string{"name": name, "value": value}}
}

func withPoints(t *testing.T, s *pointServer) *fixture {
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	f := newFixture(t, 1)
	f.failpoints = func(string) string { return strings.TrimPrefix(server.URL, "http://") }
	return f
}

func TestAFailpointIsSetAndUnset(t *testing.T) {
	s := &pointServer{count: 3}
	f := withPoints(t, s)
	if err := f.nemesis(pointAt("save", "sleep(5)")).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	if proof := f.recorded.phase(t, 1, histories.Healed).Fault.Proof; s.value != "" || !strings.Contains(proof[0], "3 times") {
		t.Errorf("%q is left; proof %q", s.value, proof)
	}
}

func TestAFailpointWithoutEffectIsMissed(t *testing.T) {
	for name, c := range map[string]struct {
		server *pointServer
		point  string
		want   string
	}{
		"an unknown name":   {&pointServer{count: 1}, "sav", "want one of load, save"},
		"another value":     {&pointServer{count: 1, replace: "off"}, "save", `is "off" after it was set`},
		"it is not reached": {&pointServer{}, "save", "no node reached save"},
	} {
		t.Run(name, func(t *testing.T) {
			f := withPoints(t, c.server)
			if err := f.nemesis(pointAt(c.point, "sleep(5)")).Run(t.Context()); err != nil {
				t.Fatal(err)
			}
			if missed := f.recorded.phase(t, 1, histories.Missed); !strings.Contains(missed.Error, c.want) {
				t.Error(missed.Error)
			}
		})
	}
}

func TestANodeThatPanicsAtAFailpointIsRestarted(t *testing.T) {
	s := &pointServer{count: 1}
	f := withPoints(t, s)
	before := f.pid("n1")
	s.set = func(string) { _ = syscall.Kill(before, syscall.SIGKILL) }
	if err := f.nemesis(pointAt("save", "panic")).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	if !f.recorded.phase(t, 1, histories.Inject).Fault.MayEnd {
		t.Error("the exit would be a violation")
	}
	if err := f.serves(t.Context(), "n1"); err != nil || f.pid("n1") == before {
		t.Errorf("it was not restarted: %v", err)
	}
}

func TestOnlySomeFailpointsExcuseAnExit(t *testing.T) {
	for value, want := range map[string]bool{"panic": true, "5%panic": true, `return("x")`: true, "sleep(10)": false, "off": false} {
		if catalog.MayEndAt(value) != want {
			t.Errorf("%s: %v", value, !want)
		}
	}
}

func TestAFailpointNeedsANameAndAValueThatGofailReads(t *testing.T) {
	for point, valid := range map[[2]string]bool{
		{"save", "panic"}: true, {"save", "5%panic"}: true, {"save", `1*sleep(10)->2.5%return("x")`}: true, {"github.com/a/save", "off"}: true,
		{"", "panic"}: false, {"save now", "panic"}: false, {"save", "panik"}: false, {"save", "sleep(10"}: false, {"save", ""}: false, {"save", "break"}: false,
	} {
		err := Schedule{Steps: []Step{pointAt(point[0], point[1])}}.Validate([]string{"n1"}, 0)
		if (err == nil) != valid {
			t.Errorf("%q: %v", point, err)
		}
	}
}

// gofailParser is a program that prints, for each argument, whether gofail reads it.
const gofailParser = `package main

import (
	"fmt"
	"os"

	"go.etcd.io/gofail/runtime"
)

func main() {
	runtime.NewFailpoint("point")
	for _, terms := range os.Args[1:] {
		fmt.Println("reads", terms, runtime.Enable("point", terms) == nil)
	}
}
`

func TestGofailReadsExactlyTheValuesThatAScheduleMayHave(t *testing.T) {
	testenv.Slow(t)
	values := []string{
		"panic", "5%panic", "5.5%panic", "10%2*sleep(10)->50%off", `sleep("1s")`, `return("5%")`, `return("a)b")`,
		"return()", "return(-3)", "return(true)", "sleep(1s)", "sleep(1.5)", "sleep(010)", "1.5*panic",
		`return("a\"b")`,
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod": "module parser\ngo 1.22\nrequire go.etcd.io/gofail v0.2.0\n", "main.go": gofailParser,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	parser := exec.CommandContext(t.Context(), "go", "run", "-mod=mod", ".")
	for _, value := range values {
		parser.Args = append(parser.Args, gofailTerms(value))
	}
	parser.Dir = dir
	out, err := parser.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, value := range values {
		valid := Schedule{Steps: []Step{pointAt("save", value)}}.Validate([]string{"n1"}, 0) == nil
		if !strings.Contains(string(out), fmt.Sprintln("reads", gofailTerms(value), valid)) {
			t.Errorf("%s: valid in a schedule: %v, but gofail says:\n%s", value, valid, out)
		}
	}
	if got := gofailTerms(`5%return("5%")`); got != `5.0%return("5%")` {
		t.Errorf("a string was changed: %s", got)
	}
}
