package systems_test

import (
	"testing"

	"github.com/capsize-raft/capsize/systems"
)

// plain has the methods of a system and a client, and no other.
type plain struct {
	systems.System
	systems.KV
}

func (plain) Name() string { return "plain" }

type capable struct{ plain }

func (capable) Capabilities() systems.Capabilities { return systems.Capabilities{SingleChanges: true} }

type capableClient struct{ plain }

func (capableClient) Capabilities() systems.ClientCapabilities {
	return systems.ClientCapabilities{Attempts: func() int { return 3 }}
}

func TestOnlyWhatIsDeclaredIsACapability(t *testing.T) {
	if can := systems.CapabilitiesOf(capable{}); !can.SingleChanges || can.OneAddress || can.ReportsLeader() {
		t.Errorf("%+v", can)
	}
	if can := systems.ClientCapabilitiesOf(capableClient{}); can.Attempts() != 3 || can.Documented != nil {
		t.Errorf("%+v", can)
	}
	if can := systems.CapabilitiesOf(plain{}); can.ReportsLeader() || can.OneAddress || can.State != nil {
		t.Errorf("a system with no method more has %+v", can)
	}
	if can := systems.ClientCapabilitiesOf(plain{}); can.Documented != nil || can.Probe != nil {
		t.Errorf("a client with no method more has %+v", can)
	}
}
