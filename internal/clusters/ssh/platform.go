package ssh

import (
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
)

// processors maps the output of "uname -m" to Go's names.
var processors = map[string]string{
	"x86_64": "amd64", "amd64": "amd64", "aarch64": "arm64", "arm64": "arm64", "armv7l": "arm", "armv6l": "arm",
	"i386": "386", "i686": "386", "riscv64": "riscv64", "ppc64le": "ppc64le", "s390x": "s390x", "loongarch64": "loong64",
}

// platformOf parses the output of "uname -sm", such as "Linux x86_64". The shell may have printed
// other lines before.
func platformOf(output string) (clusters.Platform, error) {
	output = strings.TrimSpace(output)
	output = output[strings.LastIndexByte(output, '\n')+1:]
	system, machine, _ := strings.Cut(output, " ")
	arch, known := processors[machine]
	if !known || system == "" {
		return clusters.Platform{},
			fmt.Errorf("uname -sm printed %q: want an operating system and a processor that Go supports", output)
	}
	return clusters.Platform{OS: strings.ToLower(system), Arch: arch}, nil
}
