// Command client is the client program of the system file.
package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"lines/wire"
	"log"
	"os"
	"os/exec"
)

func main() {
	fmt.Println("ready")
	for requests := json.NewDecoder(os.Stdin); ; {
		var r struct {
			ID     int
			F, Key string
			Value  json.RawMessage
		}
		if requests.Decode(&r) != nil {
			return
		}
		if os.Args[2] == "fork" && r.ID == 5 {
			log.Fatal(exec.Command("/bin/true").Run())
		}
		answer, _, err := wire.Ask("tcp", os.Args[1], fmt.Sprintf("%s %s %s", r.F, r.Key, r.Value))
		switch {
		case err != nil:
			fmt.Printf(`{"id": %d, "type": "info", "error": %q}`+"\n", r.ID, err)
		case answer == "unformed" || r.F == "cas":
			fmt.Printf(`{"id": %d, "type": "fail"}`+"\n", r.ID)
		default:
			fmt.Printf(`{"id": %d, "type": "ok", "value": %s}`+"\n", r.ID, cmp.Or(answer, "null"))
		}
	}
}
