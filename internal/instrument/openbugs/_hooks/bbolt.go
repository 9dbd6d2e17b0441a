package hooks

// capsizeMeta follows the meta page of a database. Only the one writable transaction uses it.
type capsizeMeta struct {
	cause      capsizeCause
	isUnsynced bool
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
