//go:build !v1.1

package main

import "github.com/hashicorp/raft"

const canDecode = true

func decodeConfiguration(data []byte) raft.Configuration { return raft.DecodeConfiguration(data) }
