// Package processes checks that the processes of the nodes do not crash.
//
// [Exits] reads the exits in the history, [Logs] the output of the nodes, and [Assertions] the files of an SDK of
// Antithesis. Package crashes tells what an output means, and package excuses whether a fault allows it.
package processes
