package capsizetest_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/capsizetest"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/systems/raftnode"
	"github.com/capsize-raft/capsize/systems"
)

// reference returns the reference node, which is part of this test binary.
func reference(t *testing.T) *raftnode.System {
	t.Helper()
	file, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	system, err := raftnode.New(raftnode.Options{Binary: file, Arguments: []string{self.Argument("raftnode")}, Retries: 1})
	if err != nil {
		t.Fatal(err)
	}
	return system
}

func TestAValidSystemPasses(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	capsizetest.Run(t, harness.Adapter(reference(t), raftnode.Client()))
}

// forgetful is a system whose reads return nothing.
type forgetful struct{ *raftnode.System }

type forgetfulClient struct{ systems.KV }

func (f forgetful) Open(c clusters.Cluster, node string) (systems.KV, error) {
	client, err := f.System.Open(c, node)
	return forgetfulClient{client}, err
}

func (c forgetfulClient) Get(ctx context.Context, key string) (histories.Reply, error) {
	_, err := c.KV.Get(ctx, key)
	return histories.Reply{}, err
}

func TestAHistoryInAFileIsChecked(t *testing.T) {
	const read = `{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process 0, :type :invoke, :f :read, :value nil}
{:process 0, :type :ok, :f :read, :value 1}
`
	path := filepath.Join(t.TempDir(), "history.edn")
	if err := os.WriteFile(path, []byte(read), 0o600); err != nil {
		t.Fatal(err)
	}
	if os.Getenv(brokenVariable) != "" {
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(read, ":read, :value 1", ":read, :value 2")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	capsizetest.Judge(t, path, "")
}

const brokenVariable = "CAPSIZETEST_BROKEN"

func short(p *harness.Plan) { p.TimeLimit /= 2 }

func TestBroken(t *testing.T) {
	if os.Getenv(brokenVariable) == "" {
		t.Skip("fails on purpose, run by TestAnInvalidSystemFails")
	}
	capsizetest.Run(t, harness.Adapter(forgetful{reference(t)}, forgetfulClient{}), short)
}

func TestAnInvalidSystemFails(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		args []string
		want string
	}{
		"a history":     {[]string{"-test.run=^TestAHistoryInAFileIsChecked$"}, `INVALID: .*2`},
		"a verdict":     {nil, `(?s)INVALID: .*\n\s*report: \S+report\.html\n\s*rerun: CAPSIZE_SEED=\d+ go test -run '\^TestBroken\$'`},
		"-short":        {[]string{"-test.short"}, `SKIP: TestBroken`},
		"a deadline":    {[]string{"-test.timeout=15s"}, `raise -timeout`},
		"a wrong -seed": {nil, `CAPSIZE_SEED=x: want the seed`},
	} {
		command := exec.Command(os.Args[0], append([]string{"-test.run=^TestBroken$", "-test.v"}, c.args...)...)
		command.Env = append(os.Environ(), brokenVariable+"=1")
		if strings.Contains(name, "seed") {
			command.Env = append(command.Env, "CAPSIZE_SEED=x")
		}
		out, err := command.CombinedOutput()
		if !regexp.MustCompile(c.want).Match(out) || (err == nil) != (name == "-short") {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
