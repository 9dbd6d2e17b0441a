package faultspec

// The faults with which the healed cluster can be probed.
const (
	ProbePause     = "pause"
	ProbeKill      = "kill"
	ProbePartition = "partition"
	ProbeTransfer  = "transfer"
	ProbeDemote    = "demote"
	ProbeLimits    = "limits" // requests at the limits that a system declares
)

// ProbeFaults returns all faults with which the healed cluster can be probed.
func ProbeFaults() []string {
	return []string{ProbePause, ProbeKill, ProbePartition, ProbeTransfer, ProbeDemote, ProbeLimits}
}
