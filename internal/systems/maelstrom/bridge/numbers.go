package bridge

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"sync"
)

// numbersPerBlock is how many numbers a start of a node reserves at once.
const numbersPerBlock = 10_000

// numbers are the values of the field "id" of the messages from and to a node. As in Maelstrom, they are small and
// unique in the cluster. They stay unique when the node restarts: some programs derive identifiers from them.
type numbers struct {
	file          string // each byte stands for a reserved block; empty if the node never restarts
	offset, nodes int64  // node i of n has the numbers i, i+n, i+2n and so on

	mu         sync.Mutex
	next, last int64 // of the current block
}

// take returns an unused number.
func (n *numbers) take() int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.next == n.last {
		blocks, err := n.reserve()
		if err != nil { // a full disk, for example, must not stop the messages
			log.Printf("message numbers may repeat after a restart: %v", err)
			blocks = n.last/numbersPerBlock + 1
		}
		n.next, n.last = (blocks-1)*numbersPerBlock, blocks*numbersPerBlock
	}
	n.next++
	return (n.next-1)*n.nodes + n.offset
}

// reserve reserves the next block, and returns the number of reserved blocks. Appending a byte is atomic, so that a
// kill does not free a block.
func (n *numbers) reserve() (int64, error) {
	if n.file == "" {
		return n.last/numbersPerBlock + 1, nil
	}
	file, err := os.OpenFile(n.file, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return 0, err
	}
	defer func() { _ = file.Close() }() // the byte has been written
	if _, err := file.Write([]byte{'\n'}); err != nil {
		return 0, err
	}
	return file.Seek(0, io.SeekCurrent)
}

// add returns a message with a number. A message that a node forwards gets a new one.
func (n *numbers) add(line []byte) ([]byte, int64, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(line, &fields); err != nil {
		return nil, 0, err
	}
	number := n.take()
	fields["id"] = fmt.Append(nil, number)
	numbered, err := json.Marshal(fields)
	return numbered, number, err
}
