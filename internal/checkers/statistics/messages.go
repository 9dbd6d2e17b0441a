package statistics

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/messages"
)

// Messages counts the messages of the nodes, as Maelstrom does. It is always valid.
type Messages struct{}

// Name is "messages".
func (Messages) Name() string { return "messages" }

// Check reads the records of all nodes.
func (Messages) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	e := &checkers.MessagesEvidence{Operations: len(histories.Operations(run.History))}
	for _, node := range slices.Sorted(maps.Keys(run.Messages)) {
		if ctx.Err() != nil {
			return checkers.Result{Verdict: checkers.Unknown, Summary: "the check was interrupted"}
		}
		err := messages.Read(run.Messages[node], func(m *messages.Message) {
			e.Clients += m.OmittedClients
			e.Servers += m.Omitted - m.OmittedClients
			switch {
			case m.Repeated:
			case m.Client():
				e.Clients++
			default:
				e.Servers++
			}
		})
		if err != nil {
			return checkers.Result{
				Verdict: checkers.Unknown, Summary: fmt.Sprintf("the messages of %s are not counted: %v", node, err),
			}
		}
	}
	return checkers.Result{Verdict: checkers.Valid, Evidence: e,
		Summary: fmt.Sprintf("%.1f messages an operation, %.1f of them between servers",
			e.PerOperation(e.Clients+e.Servers), e.PerOperation(e.Servers))}
}
