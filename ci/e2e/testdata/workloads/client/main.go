// Command client passes each request of Capsize on to the store, which understands the protocol of client programs.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/url"
	"os"
)

func main() {
	fmt.Println("ready")
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 8<<20)
	for lines.Scan() {
		var request struct{ ID int }
		if err := json.Unmarshal(lines.Bytes(), &request); err != nil {
			log.Fatal(err)
		}
		answer := ask(lines.Text())
		answer["id"] = request.ID
		if err := json.NewEncoder(os.Stdout).Encode(answer); err != nil {
			log.Fatal(err)
		}
	}
}

func ask(line string) (answer map[string]any) {
	response, err := http.PostForm("http://"+os.Args[1]+"/kv/answer", url.Values{"value": {line}})
	if failure := new(net.OpError); errors.As(err, &failure) && failure.Op == "dial" {
		return map[string]any{"type": "not-sent", "error": err.Error()}
	}
	if err != nil {
		return map[string]any{"type": "info", "error": err.Error()}
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusServiceUnavailable {
		return map[string]any{"type": "not-leader"}
	}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return map[string]any{"type": "info", "error": response.Status}
	}
	return answer
}
