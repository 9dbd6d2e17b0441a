package virtual

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/base/gobuild"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
	"github.com/capsize-raft/capsize/internal/virtual/rewrite"
)

// buildArgs returns the first arguments of the go command, which differ for Delve. Optimizations do not change a
// history, since the turns of goroutines depend on their calls, and not on time.
func (p *Program) buildArgs(linker []string) []string {
	ldflags := strings.Join(append([]string{"-X", "runtime.capsizeCopies=" + protocol.CopyPrefix}, linker...), " ")
	if p.delve == "" {
		return gobuild.Args(gobuild.Strip + " " + ldflags)
	}
	return []string{"build", gobuild.TrimPath, "-ldflags=" + ldflags, "-gcflags=" + protocol.CopyPrefix + "...=-N -l"}
}

// delveCommands adds the command node to Delve. It is in Starlark, where a parameter named args gets the text.
const delveCommands = `
process = "runtime.curg.capsize.process"

def command_node(args):
    """Prints the node of the goroutine, or that node's copy of a package variable.

    node
    node term
    node store.entries"""
    if eval(None, "runtime.curg.goid").Variable.Value == 0 or eval(None, process + " == nil").Variable.Value:
        print("This goroutine belongs to no node.")
    elif args == "":
        print(eval(None, process + ".name").Variable.Value)
    else:
        print_variable(args)

def print_variable(name):
    kind = eval(None, name).Variable.Type
    number = eval(None, name + "` + rewrite.NumberSuffix + `").Variable.Value
    address = eval(None, "%s.variables[%d]" % (process, number)).Variable.Children[0].Addr
    own = '*(*"%s")(0x%x)' % (kind.replace('"', '\\"'), address)
    if address == 0:  # the node has not used it, so it is as empty as the declared one
        own = name
    print(own, "=")
    dlv_command("print " + own)
`

const debugAdvice = `Each node has its own package variables, so "print" and "vars" show them as empty.
At a breakpoint, "node" prints the name of the node, and "node NAME" prints its variable NAME.
`

// debug performs a job under Delve, and returns when the person has left that.
func (p *Program) debug(ctx context.Context, job protocol.Job) (result protocol.Result, err error) {
	signal.Ignore(os.Interrupt) // with Ctrl-C a person halts the program in Delve
	commands := filepath.Join(filepath.Dir(job.History), "delve.star")
	start := filepath.Join(filepath.Dir(job.History), "delve.init")
	commandsErr := os.WriteFile(commands, []byte(delveCommands), 0o644)
	startErr := os.WriteFile(start, []byte("source "+commands+"\n"), 0o644)
	if err := errors.Join(commandsErr, startErr); err != nil {
		return result, fmt.Errorf("write the commands for Delve: %w", err)
	}
	fmt.Fprint(os.Stderr, debugAdvice)
	process, err := child.Start(ctx, child.Command{
		Path: p.delve, Args: []string{"exec", "--init", start, p.path, "--", protocol.DebuggedArgument},
		Interactive: true, Stdout: os.Stdout, Stderr: os.Stderr,
	})
	if err != nil {
		return result, err
	}
	s := &simulator{Process: process}
	result, err = s.perform(job)
	_ = s.end() // Delve has printed its own errors
	if err != nil {
		return result, fmt.Errorf("the debugger has ended before the run: %w", err)
	}
	return result, nil
}
