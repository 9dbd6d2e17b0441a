// Package clients holds the open clients of a system, one for each node.
package clients

import "github.com/capsize-raft/capsize/internal/run/clients"

// Clients open a client of each node that is asked. They are for one goroutine.
type Clients = clients.Clients

// Client is an open client of one node.
type Client = clients.Client
