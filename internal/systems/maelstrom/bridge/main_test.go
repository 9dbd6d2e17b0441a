//go:build linux

package bridge

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/proctest"
)

// roleVariable makes the test binary behave as the program.
const roleVariable = "CAPSIZE_BRIDGE_TEST_ROLE"

func TestMain(m *testing.M) {
	if os.Getenv(roleVariable) != "" {
		os.Exit(Main(os.Args[1:]))
		return
	}
	os.Exit(m.Run())
}

// run starts a node that is a shell script, and returns the address for its clients.
func run(t *testing.T, script string) (command *exec.Cmd, client string, errors *bytes.Buffer) {
	t.Helper()
	addresses := []string{proctest.Address(t, "127.0.0.1"), proctest.Address(t, "127.0.0.1")}
	command = exec.Command(os.Args[0], "--node=n1", "--nodes=n1", "--listen="+addresses[0], "--client="+addresses[1], "--", "/bin/sh", "-c", script)
	command.Env = append(os.Environ(), roleVariable+"=program")
	errors = new(bytes.Buffer)
	command.Stderr = errors
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Kill(-command.Process.Pid, syscall.SIGKILL) })
	return command, addresses[1], errors
}

func TestTheNodeIsTheProcess(t *testing.T) {
	command, client, said := run(t, `read init; echo "$init" >&2
echo '{"src":"n1","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}'
read request; echo '{"src":"n1","dest":"c1","body":{"type":"read_ok","value":'$$',"in_reply_to":1}}'
read more; echo "no more" >&2; exit 7`)
	ask := func() (string, error) {
		response, err := http.Post("http://"+client, "application/json", strings.NewReader(`{"src":"c1","dest":"n1","body":{"type":"read","msg_id":1}}`))
		if err != nil {
			return "", err
		}
		defer func() { _ = response.Body.Close() }()
		data, err := io.ReadAll(response.Body)
		if response.StatusCode != http.StatusOK {
			err = errors.New(string(data))
		}
		return string(data), err
	}
	var answer string
	err := errors.New("not asked")
	for began := time.Now(); err != nil && time.Since(began) < 10*time.Second; time.Sleep(time.Millisecond) {
		answer, err = ask()
	}
	if want := `"value":` + strconv.Itoa(command.Process.Pid) + ","; err != nil || !strings.Contains(answer, want) {
		t.Errorf("%s (%v), want %s: the node is another process", answer, err, want)
	}
	if _, err := ask(); err == nil { // it ends the node, which does not answer
		t.Error("an answer of a node that has ended")
	}
	if err := command.Wait(); command.ProcessState.ExitCode() != 7 {
		t.Errorf("%v, want the node's exit status 7", err)
	}
	if text := said.String(); !strings.Contains(text, `"type":"init"`) || !strings.Contains(text, "no more") {
		t.Errorf("the node's standard error is lost: %s", text)
	}
}

func TestAProgramThatIsNotThereIsTold(t *testing.T) {
	command := exec.Command(os.Args[0], "--node=n1", "--nodes=n1", "--listen=:0", "--client=:0", "--", "/no/such/node")
	command.Env = append(os.Environ(), roleVariable+"=program")
	if out, err := command.CombinedOutput(); err == nil || !strings.Contains(string(out), "/no/such/node") {
		t.Errorf("%v: %s", err, out)
	}
}

func TestAWrongCommandLineIsTold(t *testing.T) {
	for _, args := range [][]string{
		{}, {"--node=n1", "--nodes=n1,n2", "--listen=a", "--client=b", "--", "x"}, {"--node=n1", "--nodes=n1,n2=c", "--listen=a", "--client=b"}, {"--what"},
	} {
		var said bytes.Buffer
		if _, _, err := parse(args, &said); err == nil || said.Len() == 0 {
			t.Errorf("%q: %v, %s", args, err, said.String())
		}
	}
	options, argv, err := parse([]string{"--node=n1", "--nodes=n1,n2=c", "--listen=a", "--client=b", "--", "x", "-y"}, io.Discard)
	if err != nil || options.Peers["n2"] != "c" || len(options.Nodes) != 2 || strings.Join(argv, " ") != "x -y" {
		t.Errorf("%+v, %q, %v", options, argv, err)
	}
}
