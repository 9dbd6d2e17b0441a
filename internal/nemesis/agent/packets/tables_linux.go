package packets

// This file creates and removes the agent's tables of nftables.
//
// Since Linux 5.12 the netlink socket that creates a table can own it, and the kernel removes the table when the agent
// ends, in whatever way. On older kernels a table stays until it is removed.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

const (
	flagOwner        = 2 // NFT_TABLE_F_OWNER of linux/netfilter/nf_tables.h
	operationTimeout = 2 * time.Second
)

// TableConn is a connection with one lasting socket. It must be closed by CloseLasting.
type TableConn struct {
	*nftables.Conn
	socket *netlink.Conn
}

// OpenTables returns a connection.
func OpenTables() (c *TableConn, err error) {
	c = new(TableConn)
	c.Conn, err = nftables.New(nftables.AsLasting(), nftables.WithSockOptions(func(socket *netlink.Conn) error {
		c.socket = socket
		return nil
	}))
	if err != nil {
		return nil, fmt.Errorf("open netlink: %w", err)
	}
	return c, nil
}

// RenewDeadline gives the connection time for one operation.
func (c *TableConn) RenewDeadline() error {
	return c.socket.SetDeadline(time.Now().Add(operationTimeout))
}

// Create creates an empty table of the family inet, and reports whether the socket owns it.
func (c *TableConn) Create(table *nftables.Table) (owned bool, err error) {
	err = create(c.socket, table, flagOwner)
	if !errors.Is(err, unix.EOPNOTSUPP) && !errors.Is(err, unix.EINVAL) {
		return err == nil, err
	}
	if err := RemoveTables(table.Name); err != nil { // an agent that died may have left it
		return false, err
	}
	return false, create(c.socket, table, 0)
}

// create creates the empty table. The library cannot set a table's flags.
func create(socket *netlink.Conn, table *nftables.Table, flags uint32) error {
	attributes, err := netlink.MarshalAttributes([]netlink.Attribute{
		{Type: unix.NFTA_TABLE_NAME, Data: []byte(table.Name + "\x00")},
		{Type: unix.NFTA_TABLE_FLAGS, Data: binary.BigEndian.AppendUint32(nil, flags)},
	})
	if err != nil {
		return err
	}
	batch := []byte{unix.AF_UNSPEC, unix.NFNETLINK_V0, 0, unix.NFNL_SUBSYS_NFTABLES}
	header := []byte{byte(table.Family), unix.NFNETLINK_V0, 0, 0}
	const newTable = netlink.HeaderType(unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_NEWTABLE)
	if _, err := socket.SendMessages([]netlink.Message{
		{Header: netlink.Header{Type: unix.NFNL_MSG_BATCH_BEGIN, Flags: netlink.Request}, Data: batch},
		{
			Header: netlink.Header{Type: newTable, Flags: netlink.Request | netlink.Acknowledge | netlink.Create},
			Data:   append(header, attributes...),
		},
		{Header: netlink.Header{Type: unix.NFNL_MSG_BATCH_END, Flags: netlink.Request}, Data: batch},
	}); err != nil {
		return err
	}
	_, err = socket.Receive() // the acknowledgement
	return err
}

// AddFilterChain adds a chain that accepts every packet for which it has no rule.
func (c *TableConn) AddFilterChain(
	table *nftables.Table, name string, hook *nftables.ChainHook, priority nftables.ChainPriority,
) *nftables.Chain {
	return c.AddChain(&nftables.Chain{
		Name: name, Table: table, Type: nftables.ChainTypeFilter, Policy: new(nftables.ChainPolicyAccept),
		Hooknum: hook, Priority: &priority,
	})
}

// AddAddresses adds to a set those addresses that are of its family.
func (c *TableConn) AddAddresses(set *nftables.Set, addresses ...netip.Addr) error {
	var elements []nftables.SetElement
	for _, address := range addresses {
		if key := address.AsSlice(); len(key) == int(set.KeyType.Bytes) {
			elements = append(elements, nftables.SetElement{Key: key})
		}
	}
	if len(elements) == 0 {
		return nil
	}
	return c.SetAddElements(set, elements)
}

// Family has the differences between IPv4 (RFC 791) and IPv6 (RFC 8200).
type Family struct {
	Suffix              string // for the names of sets
	Protocol            byte
	Source, Destination uint32 // offsets in the header
	Key                 nftables.SetDatatype
}

// Families are IPv4 and IPv6.
var Families = []Family{
	{"4", unix.NFPROTO_IPV4, 12, 16, nftables.TypeIPAddr},
	{"6", unix.NFPROTO_IPV6, 8, 24, nftables.TypeIP6Addr},
}

// RemoveTables removes a table that no socket owns. A missing table is no error.
func RemoveTables(name string) error {
	conn, err := nftables.New(nftables.WithSockOptions(func(socket *netlink.Conn) error {
		return socket.SetDeadline(time.Now().Add(operationTimeout))
	}))
	if err == nil {
		table := conn.AddTable(&nftables.Table{Family: nftables.TableFamilyINet, Name: name}) // so that there is one
		conn.DelTable(table)
		err = conn.Flush()
	}
	if err != nil {
		return fmt.Errorf("remove table %s: %w", name, err)
	}
	return nil
}
