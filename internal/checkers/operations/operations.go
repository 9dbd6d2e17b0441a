// Package operations checks the answers that the clients got.
//
// [Revisions], [Sessions] and [Transactions] compare the answers with each other, and can read a history that does not
// fit in memory. [Errors] notices the errors whose meaning is unknown. Linearizability has a package of its own.
//
// A read may find nothing at a key only if the history has a delete of that key. A value may have two revisions only if
// the history shows a second attempt of its write, and the system does not promise to remove duplicates.
package operations
