// Package syncs tells the disk layer when a program calls sync(2) or syncfs(2), because FUSE passes on neither. It
// also reports a rename across the layer's mount, which the kernel refuses without telling the layer.
package syncs

// Setting one of these extended attributes on its mountpoint is a message to the layer, which stores neither.
const (
	Called = "user.capsize.sync"   // the program waits in such a call
	Unseen = "user.capsize.unseen" // such calls cannot be seen
)

// Renamed is the extended attribute of the mountpoint in which the layer describes the first rename across it.
const Renamed = "user.capsize.renamed"
