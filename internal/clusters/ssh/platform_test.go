package ssh

import (
	"testing"

	"github.com/capsize-raft/capsize/clusters"
)

func TestThePlatformOfAHostIsGos(t *testing.T) {
	for said, want := range map[string]clusters.Platform{
		"Linux x86_64\n": {OS: "linux", Arch: "amd64"}, "Welcome!\nLinux x86_64\n": {OS: "linux", Arch: "amd64"}, "Linux aarch64": {OS: "linux", Arch: "arm64"}, "Darwin arm64": {OS: "darwin", Arch: "arm64"},
		"": {}, "Linux": {}, "Linux vax": {}, "sh: uname: not found": {},
	} {
		if got, err := platformOf(said); got != want || (err != nil) != (want == clusters.Platform{}) {
			t.Errorf("%q is %v, %v", said, got, err)
		}
	}
}
