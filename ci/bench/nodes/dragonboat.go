package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
)

// dragonboat is the node of systems/dragonboat with the timing of etcd, and with as few snapshots as the reference
// node.
type dragonboat struct {
	program string
	groups  int
	logs    int // the groups of one log share its syncs; the library's default is 16
}

func (d dragonboat) name() string {
	return fmt.Sprintf("dragonboat, %d groups, -workers %d", d.groups, d.logs)
}

func (d dragonboat) command(members []member, self int, dir string) []string {
	others := ""
	for i, m := range members {
		if i != self {
			others += fmt.Sprintf("%d=%s,", i+1, m.peer)
		}
	}
	me := members[self]
	return []string{
		d.program, "-id", strconv.Itoa(self + 1), "-data", dir, "-listen", me.peer, "-client", me.client, "-others", others,
		"-groups", strconv.Itoa(d.groups), "-workers", strconv.Itoa(d.logs), "-snapshot-every", "100000",
	}
}

// leads reports on the first group.
func (dragonboat) leads(ctx context.Context, address string) (bool, error) {
	status, err := statusAt(ctx, "http://"+address+"/status")
	return len(status.Groups) > 0 && status.Groups[0].Leads, err
}

func (dragonboat) ready(ctx context.Context, members []member, self int) error {
	node, err := statusAt(ctx, "http://"+members[self].client+"/status")
	if i := slices.IndexFunc(node.Groups, func(g status) bool { return g.Leader == "" }); i >= 0 {
		return fmt.Errorf("shard %d has no leader", i+1)
	}
	return err
}

func (dragonboat) connect(_ context.Context, addresses []string, clients, _ int) ([]put, func(), error) {
	return connectHTTP(addresses, clients, func(key, value string) (method, path, body string) {
		return http.MethodPost, "/do", `{"op":"put","key":"` + key + `","value":"` + value + `"}`
	})
}
