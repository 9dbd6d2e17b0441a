package clusters

// Action is a command or an HTTP request that a host performs by itself. It needs no template and no checker.
type Action struct {
	Argv []string `json:"argv,omitempty"` // empty for a request

	Method  string              `json:"method,omitempty"`
	URL     string              `json:"url,omitempty"`
	Headers map[string][]string `json:"headers,omitempty"`
	Body    []byte              `json:"body,omitempty"`
	// CA, Cert and Key are the paths on the host of the files in PEM for a request with TLS.
	CA   string `json:"ca,omitempty"`
	Cert string `json:"cert,omitempty"`
	Key  string `json:"key,omitempty"`
}
