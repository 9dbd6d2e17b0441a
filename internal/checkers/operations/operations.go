// Package operations checks the answers that the clients got.
//
// [Revisions], [Sessions] and [Transactions] compare the answers with each other, and can read a history that does not
// fit in memory. [Errors] notices the errors whose meaning is unknown. Linearizability has a package of its own.
package operations
