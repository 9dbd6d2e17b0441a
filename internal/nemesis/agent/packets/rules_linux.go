package packets

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/xt"
)

const (
	// priority puts the queue before the filter of partitions (-300): a packet that was held
	// when a cut began must not pass it.
	priority  = -310
	queueMark = 0x43617073 // of duplicates, which are not queued again
)

// rules lead what comes from chosen sources into a queue.
type rules struct {
	how   string
	table *nftables.Table
	conn  *TableConn
	// leftover is the name of the table if the socket does not own it. Without a reader the queue is bypassed.
	leftover string
}

func (r *rules) set(family Family) *nftables.Set {
	return &nftables.Set{Table: r.table, Name: "shaped" + family.Suffix, KeyType: family.Key}
}

// newRules makes the table, which leads nothing into the queue yet. The kernel may lack
// nftables' own statement; then iptables' target does the same.
func newRules(name string, number uint16) (*rules, error) {
	bypass := []byte{0, 0, 0, 0, 0, 0, 0, 0} // struct xt_NFQ_info_v3, aligned
	binary.NativeEndian.PutUint16(bypass[0:], number)
	binary.NativeEndian.PutUint16(bypass[2:], 1)
	binary.NativeEndian.PutUint16(bypass[4:], 1) // NFQ_FLAG_BYPASS
	info := xt.Unknown(bypass)
	var problems []error
	for _, way := range []struct {
		how string
		to  expr.Any
	}{
		{"nftables queue", &expr.Queue{Num: number, Total: 1, Flag: expr.QueueFlagBypass}},
		{"nftables with the target NFQUEUE of xtables", &expr.Target{Name: "NFQUEUE", Rev: 3, Info: &info}},
	} {
		r := &rules{how: way.how, table: &nftables.Table{Family: nftables.TableFamilyINet, Name: name}}
		err := r.make(way.to)
		if err == nil {
			return r, nil
		}
		problems = append(problems, fmt.Errorf("%s: %w", way.how, err), r.close())
	}
	return nil, errors.Join(problems...)
}

func (r *rules) make(to expr.Any) (err error) {
	r.conn, err = OpenTables()
	if err != nil {
		return err
	}
	if err := r.conn.RenewDeadline(); err != nil {
		return err
	}
	owned, err := r.conn.Create(r.table)
	if err != nil {
		return fmt.Errorf("make table %s: %w", r.table.Name, err)
	}
	if !owned {
		r.leftover = r.table.Name
	}
	chain := r.conn.AddFilterChain(r.table, "input", nftables.ChainHookInput, priority)
	for _, family := range Families {
		set := r.set(family)
		if err := r.conn.AddSet(set, nil); err != nil {
			return err
		}
		r.conn.AddRule(&nftables.Rule{Table: r.table, Chain: chain, Exprs: []expr.Any{
			&expr.Meta{Key: expr.MetaKeyNFPROTO, Register: 1},
			&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: []byte{family.Protocol}},
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: family.Source, Len: family.Key.Bytes},
			&expr.Lookup{SourceRegister: 1, SetName: set.Name, SetID: set.ID},
			&expr.Meta{Key: expr.MetaKeyMARK, Register: 1},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: binary.NativeEndian.AppendUint32(nil, queueMark)},
			to,
		}})
	}
	return r.conn.Flush()
}

// put leads what comes from sources into the queue and nothing else, in one transaction.
func (r *rules) put(sources []netip.Addr) error {
	if err := r.conn.RenewDeadline(); err != nil {
		return err
	}
	for _, family := range Families {
		set := r.set(family)
		r.conn.FlushSet(set)
		if err := r.conn.AddAddresses(set, sources...); err != nil {
			return err
		}
	}
	return r.conn.Flush()
}

// close removes the table.
func (r *rules) close() error {
	if r.conn == nil {
		return nil
	}
	if r.leftover != "" {
		return errors.Join(r.conn.CloseLasting(), RemoveTables(r.leftover))
	}
	return r.conn.CloseLasting()
}
