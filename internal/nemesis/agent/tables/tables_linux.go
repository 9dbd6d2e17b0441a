package tables

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

const (
	flagOwner   = 2 // NFT_TABLE_F_OWNER of linux/netfilter/nf_tables.h
	removeLimit = 2 * time.Second
)

// Create creates an empty table of the family inet, and reports whether the socket owns it.
func Create(socket *netlink.Conn, table *nftables.Table) (owned bool, err error) {
	err = create(socket, table, flagOwner)
	if !errors.Is(err, unix.EOPNOTSUPP) && !errors.Is(err, unix.EINVAL) {
		return err == nil, err
	}
	if err := Remove(table.Name); err != nil { // an agent that died may have left it
		return false, err
	}
	return false, create(socket, table, 0)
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

// Remove removes a table that no socket owns. A missing table is no error.
func Remove(name string) error {
	conn, err := nftables.New(nftables.WithSockOptions(func(socket *netlink.Conn) error {
		return socket.SetDeadline(time.Now().Add(removeLimit))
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
