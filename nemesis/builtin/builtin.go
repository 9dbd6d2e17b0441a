// Package builtin registers the built-in faults and scenarios with package schedule. It is imported for that effect
// alone, by programs that plan or simulate faults without injecting them. Package nemesis has the same effect.
package builtin

import _ "github.com/capsize-raft/capsize/internal/nemesis/catalog" // registers them
