package http

import "net/http"

// WithTransport replaces the network, for tests in virtual time.
func WithTransport(t http.RoundTripper) PostOption {
	return postOption(func(p *poster) { p.transport = t })
}
