package tree

import (
	"strings"
	"testing"
)

const socketTable = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:1B58 00000000:0000 0A 00000000:00000000 00:00000000 00000000  1000        0 4711 1 0 100 0 0 10 0
   1: 0100007F:1B59 0100007F:9C40 01 00000000:00000000 00:00000000 00000000  1000        0 4712 1 0 20 4 30 10 -1
`

func TestOnlyListeningSocketsCount(t *testing.T) {
	ports := make(map[string]int)
	parseSockets(strings.NewReader(socketTable), ports)
	if len(ports) != 1 || ports["socket:[4711]"] != 7000 {
		t.Errorf("%v, want the socket 4711 at port 7000", ports)
	}
}

func FuzzParseSockets(f *testing.F) {
	f.Add(socketTable)
	f.Fuzz(func(t *testing.T, table string) {
		ports := make(map[string]int)
		parseSockets(strings.NewReader(table), ports)
		for socket, port := range ports {
			if port < 0 || port > 65535 {
				t.Errorf("%s has the port %d", socket, port)
			}
		}
	})
}
