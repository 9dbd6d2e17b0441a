package hooks

import "encoding/binary"

// capsizeMeta follows the meta page of a database. Only the one writable transaction uses it.
type capsizeMeta struct {
	cause      capsizeCause
	isUnsynced bool
	// hasHandledInherited is true once the writes of earlier processes are synced, or the test has not asked for that.
	hasHandledInherited bool
}

// syncedMeta passes on the result of syncing a new meta page. After an error bbolt still reads that page from its
// mapping, so it takes the pages of the last durable transaction for free.
func (m *capsizeMeta) syncedMeta(err error) error {
	m.isUnsynced = err != nil
	return err
}

// syncedPages passes on the result of syncing the other pages of a transaction. If that fails too, the durable meta
// page refers to overwritten pages until the disk works again, and a power failure meanwhile destroys the database.
func (m *capsizeMeta) syncedPages(err error) error {
	m.isUnsynced = m.isUnsynced && err != nil
	if m.isUnsynced {
		m.cause.strikes("bbolt-unsynced-meta")
	}
	return err
}

// capsizeSyncsInherited syncs the file before the first transaction of a process, if the test knows the bug. The last
// process may have been killed before it synced its meta page, in which case the transaction would overwrite pages to
// which the durable meta page refers. No process can tell whether that has happened, so the bug is avoided instead of
// recognized, and nothing is excused.
func (db *DB) capsizeSyncsInherited() error {
	if db.capsizeBug.hasHandledInherited || db.NoSync {
		return nil
	}
	var err error
	if capsizeIsKnown("bbolt-inherited-meta") {
		err = fdatasync(db)
	}
	db.capsizeBug.hasHandledInherited = err == nil
	return err
}

// capsizeOpens examines the file that bbolt is about to open. bbolt creates a database with one write of four pages,
// and later takes any part of that write for a whole database.
func (db *DB) capsizeOpens() {
	const pages, metaPages = 4, 2
	const flagsOffset, transactionOffset = 8, 64
	info, err := db.file.Stat()
	if err != nil || info.Size() == 0 || info.Size() > int64(pages*db.pageSize) {
		return
	}
	content := make([]byte, pages*db.pageSize)
	if _, err := db.file.ReadAt(content[:info.Size()], 0); err != nil {
		return
	}
	isPartial := info.Size() < int64(len(content))
	for i := 0; i < pages; i++ {
		page := content[i*db.pageSize:]
		if i < metaPages && binary.LittleEndian.Uint64(page[transactionOffset:]) >= metaPages {
			// A transaction was committed, so something else has damaged the file.
			return
		}
		isPartial = isPartial || binary.LittleEndian.Uint16(page[flagsOffset:]) == 0
	}
	if isPartial {
		db.capsizeBug.cause.strikes("bbolt-567")
	}
}
