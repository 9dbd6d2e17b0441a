package http

import "runtime"

// CapsizeDefaultServeMux returns the process's own DefaultServeMux.
func CapsizeDefaultServeMux() **ServeMux {
	return runtime.CapsizeStandardVar(&DefaultServeMux, 6, func(own **ServeMux) { *own = NewServeMux() })
}

// CapsizeDefaultClient returns the process's own DefaultClient.
func CapsizeDefaultClient() **Client {
	return runtime.CapsizeStandardVar(&DefaultClient, 7, func(own **Client) { *own = new(Client) })
}

// CapsizeDefaultTransport returns the process's own DefaultTransport.
func CapsizeDefaultTransport() *RoundTripper {
	return runtime.CapsizeStandardVar(&DefaultTransport, 8, func(own *RoundTripper) {
		t := DefaultTransport.(*Transport)
		*own = &Transport{ // Clone would share the pool of HTTP/2
			Proxy: t.Proxy, DialContext: t.DialContext, ForceAttemptHTTP2: t.ForceAttemptHTTP2, MaxIdleConns: t.MaxIdleConns,
			IdleConnTimeout: t.IdleConnTimeout, TLSHandshakeTimeout: t.TLSHandshakeTimeout,
			ExpectContinueTimeout: t.ExpectContinueTimeout,
		}
	})
}
