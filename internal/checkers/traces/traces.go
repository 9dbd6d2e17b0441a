// Package traces checks the invariants of Raft on the events that the nodes record about themselves.
//
// [Invariants] reads the traces of a finished run, and [LiveTraces] those of a run in progress. If a system writes no
// traces, only the terms in its statuses are checked. [Fsyncs] compares the traces with what has reached the disks. A
// violation that depends on a missing line is never reported as proven.
//
// A status is no promise of Raft. So without traces, a node may lose a term that it had reported for less than a
// second, or while a fault delayed its disk.
package traces
