package child

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/platform"
)

// pipesVariable has the descriptors from which a child reads and to which it writes. They are not its standard input
// and output, because the code under test and a debugger use those.
const pipesVariable = "_CAPSIZE_PIPES"

// Pipes carry values as JSON between a parent and its child.
type Pipes struct {
	in, out *os.File
	decoder *json.Decoder

	closeOut sync.Once
}

func pipesOf(in, out *os.File) *Pipes { return &Pipes{in: in, out: out, decoder: json.NewDecoder(in)} }

// newPipes returns both ends.
func newPipes() (parent, child *Pipes, err error) {
	childIn, parentOut, err := os.Pipe()
	if err != nil {
		return nil, nil, fmt.Errorf("make a pipe to a child process: %w", err)
	}
	parentIn, childOut, err := os.Pipe()
	if err != nil {
		pipesOf(childIn, parentOut).close()
		return nil, nil, fmt.Errorf("make a pipe from a child process: %w", err)
	}
	return pipesOf(parentIn, parentOut), pipesOf(childIn, childOut), nil
}

func (p *Pipes) passTo(command *exec.Cmd) {
	in := platform.Inherit(command, p.in)
	out := platform.Inherit(command, p.out)
	command.Env = append(command.Environ(), fmt.Sprintf("%s=%d,%d", pipesVariable, in, out))
}

// Parent returns the pipes of a process that [Start] has started. The process may call it only once.
func Parent() (*Pipes, error) {
	var in, out uintptr
	if _, err := fmt.Sscanf(os.Getenv(pipesVariable), "%d,%d", &in, &out); err != nil {
		return nil, fmt.Errorf("only Capsize can start this process: read %s: %w", pipesVariable, err)
	}
	// A process that this one starts must not keep the pipes open.
	platform.CloseOnExec(int(in))
	platform.CloseOnExec(int(out))
	return pipesOf(os.NewFile(in, "from the parent"), os.NewFile(out, "to the parent")), nil
}

// Send sends a value. It fails if the other process has ended.
func (p *Pipes) Send(value any) error { return json.NewEncoder(p.out).Encode(value) }

// Receive waits for the next value. It fails if the other process has ended or has called CloseSend.
func (p *Pipes) Receive(value any) error { return p.decoder.Decode(value) }

// CloseSend tells the other process that no more values follow. Several goroutines may call it at once.
func (p *Pipes) CloseSend() {
	p.closeOut.Do(func() { _ = p.out.Close() }) // Send has reported the errors of writing
}

func (p *Pipes) close() {
	p.CloseSend()
	_ = p.in.Close() // it was only read
}
