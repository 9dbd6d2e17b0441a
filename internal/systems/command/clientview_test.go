package command

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
)

// addressed is a cluster whose addresses say who dials whom.
type addressed struct{ pair }

func (addressed) Dial(from, to, port string) string {
	if from != clusters.Client {
		return "a link between nodes"
	}
	return to + ":" + port
}

func TestAClientProgramGetsTheAddressesOfAllNodes(t *testing.T) {
	spec := loaded(t, `
name: store
ports: {client: {number: 1}}
start: [./node]
client:
  program: [./clerk, '{{.Dial "client"}}', '{{range .Peers}}{{arg}}{{.Node}}={{.Dial "client"}}{{end}}', '{{len .Others}}']
`)
	want := []string{"./clerk", "n2:client", "n1=n1:client", "n2=n2:client", "1"}
	if got := (&System{spec: spec}).newProgram(addressed{}, "n2").argv; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
