//go:build linux && amd64

package main

import (
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
)

// suite is a test suite of another project. The function of its name in scripts/prepare fetches and builds it.
type suite struct {
	name string
	// script runs the tests that are its arguments, and prints "RESULT NAME STATUS" after each. Its $0 is the directory
	// of the suite.
	script    string
	batchSize int
	// leftOut matches the tests that name another machine, that would make the kernel load a module, or that
	// only repeat others.
	leftOut string
}

// eachTest returns a script that runs a command for each test in a new directory.
func eachTest(command string) string {
	return `for test; do
		cd "$(mktemp -d)" && timeout -s KILL 40 sh -c '` + command + `' "$0" "$test"
		printf '\nRESULT %s %s\n' "$test" $?
	done`
}

var suites = []suite{
	{
		name: "python", batchSize: 40,
		script: `cd "$(mktemp -d)" && PYTHONPATH="$0/usr/lib/python3.11" python3.11 "$0/../scripts/unit.py" run "$@"`,
		leftOut: `ProcessTestCaseNoPoll|^test_socket\.(\w*(CAN|ISOTP|J1939|RDS|VSOCK|TIPC|Bluetooth|Qipcrtr|Crypto|SCTP|UDPLITE)|` +
			`GeneralModuleTests\.(?i:\w*(host|addrinfo|nameinfo|idna|flowinfo|sockname|InterpreterCrash)))`,
	},
	{
		name: "libuv", batchSize: 10,
		script: eachTest(`cp -r "$0"/source/test . && exec "$0/run-tests" "$1"`),
		leftOut: `getaddrinfo|getnameinfo|multicast|^udp_(connect|options|send_hang_loop)|^tcp_close_while_connecting|` +
			`^tcp_(local_)?connect_timeout|^tcp6_local_connect_timeout|^threadpool_multiple_event_loops|^platform_output|` +
			`ipv6_link_local`,
	},
	{name: "posix", batchSize: 4, script: eachTest(`exec "$0/programs/$1"`)},
	{
		name: "nix", batchSize: 10,
		script:  eachTest(`exec "$0/run-tests" --exact "$1"`),
		leftOut: `vsock|af_alg|kmod|acct|txtime`,
	},
	{
		name: "glib", batchSize: 5,
		script: eachTest(`LD_LIBRARY_PATH="$0/usr/lib/x86_64-linux-gnu" ` +
			`exec "$0/usr/libexec/installed-tests/glib/${1%%/*}" -p "/${1#*/}"`),
	},
}

//go:embed scripts
var scripts embed.FS

// readyName is the file with the names of the tests, which a complete suite has.
const readyName = "tests"

func (s suite) String() string { return s.name }

func (s suite) dir() string { return filepath.Join(*directory, s.name) }

// prepareOnce fetches and builds a suite, unless an earlier run has done that.
func (s suite) prepareOnce() error {
	if files.Exists(filepath.Join(s.dir(), readyName)) {
		return nil
	}
	copied := filepath.Join(*directory, "scripts")
	for _, old := range []string{copied, s.dir()} {
		if err := os.RemoveAll(old); err != nil {
			return err
		}
	}
	if err := os.CopyFS(*directory, scripts); err != nil {
		return err
	}
	if err := os.Mkdir(s.dir(), 0o755); err != nil {
		return err
	}
	fmt.Printf("%s: fetching and building it in %s\n", s, s.dir())
	command := exec.Command("bash", filepath.Join(copied, "prepare"), s.name)
	command.Dir = s.dir()
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%w:\n%s", err, output)
	}
	return nil
}

func (s suite) tests() ([]string, error) {
	text, err := os.ReadFile(filepath.Join(s.dir(), readyName))
	if err != nil || s.leftOut == "" {
		return strings.Fields(string(text)), err
	}
	return slices.DeleteFunc(strings.Fields(string(text)), regexp.MustCompile(s.leftOut).MatchString), nil
}
