package faultspec

// After the cluster has been healed, a run can use these faults to look for latent damage.
const (
	ProbePause     = "pause"
	ProbeKill      = "kill"
	ProbePartition = "partition"
	ProbeTransfer  = "transfer"
	ProbeDemote    = "demote"
	// ProbeLimits sends requests at the limits that the system declares.
	ProbeLimits = "limits"
)

// ProbeFaults returns all faults with which the healed cluster can be probed.
func ProbeFaults() []string {
	return []string{ProbePause, ProbeKill, ProbePartition, ProbeTransfer, ProbeDemote, ProbeLimits}
}
