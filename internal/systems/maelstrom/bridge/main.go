package bridge

// This file has the main function of the program maelstrom-bridge. It runs a node that speaks Maelstrom's protocol
// on standard input and output, and connects it to a network: see package internal/systems/maelstrom/bridge.
//
// The node's program replaces this one in the same process, so that signals and the exit status are
// the node's own. The bridge is a child in the same process group, and exits when the node closes
// its output.

import (
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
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
	if err := New(options).Run(os.NewFile(toNode, "the node's input"),
		os.NewFile(fromNode, "the node's output")); err != nil {
		log.Print(err)
		return 1
	}
	return 0
}

// parse parses the command line, and prints an error for the user.
func parse(args []string, out io.Writer) (Options, []string, error) {
	o := Options{Peers: make(map[string]string)}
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
	for entry := range strings.SplitSeq(*nodes, ",") {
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
