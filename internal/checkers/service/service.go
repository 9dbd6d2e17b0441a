// Package service checks that the cluster serves when Raft promises that it does.
//
// [QuorumServes] judges the time during the faults, [Liveness] the recovery after them, and [Probes] what the harness
// has demanded outside of the workload. A timeout is a violation only if the cluster was asked for long enough.
package service
