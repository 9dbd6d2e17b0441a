// Package compact lets package checkers use the compact history of package transactions, which is no public API.
package compact

// NewHistory returns an empty history. Package transactions sets it. The result has no more precise type, because the
// methods of a history take the types of that package, which imports this one.
var NewHistory func() any
