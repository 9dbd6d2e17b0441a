// Package bridge is the program maelstrom-bridge. It runs a node that speaks Maelstrom's protocol
// on standard input and output, and connects it to a network: see package systems/maelstrom/bridge.
//
// The node's program replaces this one in the same process, so that signals and the exit status are
// the node's own. The bridge is a child in the same process group, and exits when the node closes
// its output.
package bridge

import (
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/self"
	"github.com/capsize-raft/capsize/systems/maelstrom/bridge"
)

// bridgeVariable marks the child process, which is the bridge.
const bridgeVariable = "CAPSIZE_MAELSTROM_BRIDGE"

const (
	exitUsage = 64
	toNode    = 3 // file descriptors in the child
	fromNode  = 4
)

// Main runs a node behind its bridge. It only returns if the node's program cannot be executed, and
// in the child.
func Main(args []string) int {
	log.SetPrefix("maelstrom-bridge: ")
	log.SetFlags(log.LstdFlags | log.Lmicroseconds | log.Lmsgprefix)
	options, argv, err := parse(args, os.Stderr)
	if err != nil {
		return exitUsage // parse has printed the reason
	}
	if os.Getenv(bridgeVariable) == "" {
		log.Print(execNode(args, argv))
		return 1
	}
	// A signal to the process group is for the node, which may still write output.
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	if err := bridge.New(options).Run(os.NewFile(toNode, "the node's input"),
		os.NewFile(fromNode, "the node's output")); err != nil {
		log.Print(err)
		return 1
	}
	return 0
}

// parse parses the command line, and prints an error for the user.
func parse(args []string, out io.Writer) (bridge.Options, []string, error) {
	o := bridge.Options{Peers: make(map[string]string)}
	flags := flag.NewFlagSet("maelstrom-bridge", flag.ContinueOnError)
	flags.SetOutput(out)
	flags.StringVar(&o.Node, "node", "", "the node's `name`")
	flags.StringVar(&o.Listen, "listen", "", "`host:port` for the other nodes")
	flags.StringVar(&o.Client, "client", "", "`host:port` for clients")
	flags.StringVar(&o.IDs, "ids", "", "`file` that keeps message numbers unique when the node restarts")
	flags.StringVar(&o.Record, "record", "", "`file` for the record of the node's messages")
	nodes := flags.String("nodes", "",
		"all nodes in order, and where this one reaches the others: n0,n1=`host:port`,n2=host:port")
	if err := flags.Parse(args); err != nil {
		return o, nil, err
	}
	for _, entry := range strings.Split(*nodes, ",") {
		node, address, other := strings.Cut(entry, "=")
		o.Nodes = append(o.Nodes, node)
		if other {
			o.Peers[node] = address
		}
	}
	if o.Node == "" || o.Listen == "" || o.Client == "" || len(o.Peers) != len(o.Nodes)-1 || flags.NArg() == 0 {
		err := fmt.Errorf("want --node, --listen, --client, --nodes, and the node's command line after --")
		fmt.Fprintf(out, "maelstrom-bridge: %v\nmaelstrom-bridge --help lists all flags\n", err)
		return o, nil, err
	}
	return o, flags.Args(), nil
}

// execNode starts the bridge and executes the node's program. It only returns after an error.
func execNode(args, argv []string) error {
	program, err := exec.LookPath(argv[0])
	if err != nil {
		return fmt.Errorf("start the node: %w", err)
	}
	// The node needs blocking pipes, which os.Pipe does not guarantee.
	var input, output [2]int
	for _, pipe := range []*[2]int{&input, &output} {
		if err := unix.Pipe(pipe[:]); err != nil {
			return fmt.Errorf("make a pipe: %w", err)
		}
		unix.CloseOnExec(pipe[0])
		unix.CloseOnExec(pipe[1])
	}
	bridge, err := self.Argv(args...)
	if err != nil {
		return err
	}
	child := exec.Command(bridge[0], bridge[1:]...)
	child.Env = append(os.Environ(), bridgeVariable+"=1")
	child.Stderr = os.Stderr
	// toNode, fromNode
	child.ExtraFiles = []*os.File{os.NewFile(uintptr(input[1]), "input"), os.NewFile(uintptr(output[0]), "output")}
	if err := child.Start(); err != nil {
		return fmt.Errorf("start the bridge: %w", err)
	}
	for number, end := range []int{input[0], output[1]} {
		if err := unix.Dup2(end, number); err != nil {
			return fmt.Errorf("connect the node to the bridge: %w", err)
		}
	}
	return fmt.Errorf("execute %s: %w", program, unix.Exec(program, argv, os.Environ()))
}
