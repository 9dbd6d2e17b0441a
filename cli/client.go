package cli

import (
	_ "embed"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

var (
	//go:embed templates/client/client.py
	pythonClient []byte
	//go:embed templates/client/main.go
	goClient []byte
)

// clientProgram is a client program that init creates.
type clientProgram struct {
	path    string // relative to the system file
	text    []byte
	keys    string   // describe it in the system file
	install []string // builds it
}

const aboutClient = `# The program that performs the operations of clients. docs/client-programs.md describes them.
client:
`

const optionsOfClient = `  swaps: true # whether it performs compare-and-swaps
  # workloads: [queue, bank] # what it performs besides reads and writes of registers
  # registers: false # if it performs only those

# The program also reports a node's role and term, which many rules need. Remove this line if it cannot.
status: {program: true}
`

var clientPrograms = map[string]clientProgram{
	"python": {
		path: "capsize_client.py", text: pythonClient,
		keys: aboutClient + `  program: [python3, capsize_client.py, '{{.Dial "client"}}']` + "\n" + optionsOfClient,
	},
	"go": {
		path: "capsize-client/main.go", text: goClient,
		keys: aboutClient + `  program: [capsize-client/client, '{{.Dial "client"}}']` + "\n" + optionsOfClient + `
packages: {client: ./capsize-client} # for checker simulate
`,
		install: []string{"go", "build", "-o", "capsize-client/client", "capsize-client/main.go"},
	},
}

// clientIn returns the client program in a language; nil if none is named.
func clientIn(language string) (*clientProgram, error) {
	if language == "" {
		return nil, nil
	}
	client, known := clientPrograms[strings.ToLower(language)]
	if !known {
		return nil, harness.InvalidValue("--client", language, "python or go")
	}
	return &client, nil
}

// keysWithInstall returns the keys for a system file that has no install command of its own.
func (c *clientProgram) keysWithInstall() string {
	if len(c.install) == 0 {
		return c.keys
	}
	return c.keys + "# This builds the client program. To build your system too, call a script or make here.\n" +
		"install: [" + strings.Join(c.install, ", ") + "]\n"
}

// keysFor returns the keys to put into an existing system file. A file can have only one install command.
func (c *clientProgram) keysFor(system string) string {
	text, _ := yamlfile.Read(system) // A run says what is wrong with the file.
	if len(c.install) == 0 || !installKey.MatchString(string(text)) {
		return c.keysWithInstall()
	}
	return c.keys + "\nThe file has an install command. Make it also run this one, for example from a script:\n  " +
		strings.Join(c.install, " ") + "\n"
}

var installKey = lazy.Compile(`(?m)^["']?install["']? *:`)

// fileBeside returns the program's file for a system file. One that exists is not changed, so its user gets the keys.
func (c *clientProgram) fileBeside(system string, exists bool) projectFile {
	next := "replace its HTTP requests by the calls of your library"
	if exists {
		next += ", and put these keys into " + system + ", in place of those with the same names:\n\n" + c.keysFor(system)
	}
	return projectFile{path: filepath.Join(filepath.Dir(system), c.path), text: c.text, next: next}
}
