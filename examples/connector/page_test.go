package connector

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// source is a part of a source that reads from a service.
type source struct {
	address string
	client  net.Conn
	site    operator.Site
}

var _ operator.Starter = (*source)(nil)

func (s *source) Start(ctx context.Context, site operator.Site) error {
	client, err := new(net.Dialer).DialContext(ctx, "tcp", s.address)
	if err != nil {
		return operator.Unavailable(err)
	}
	context.AfterFunc(ctx, func() { _ = client.Close() })
	s.client, s.site = client, site
	return nil
}

// TestPage compares the Go code in the manual with this package.
func TestPage(t *testing.T) {
	text, err := os.ReadFile("../../docs/connectors/custom.md")
	if err != nil {
		t.Fatal(err)
	}
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, name := range names {
		code, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(code)
	}

	blocks := strings.Split(string(text), "```go\n")[1:]
	for i, block := range blocks {
		blocks[i], _, _ = strings.Cut(block, "```")
		found := false
		for _, code := range files {
			found = found || strings.Contains(code, blocks[i])
		}
		if !found {
			t.Errorf("docs/connectors/custom.md shows code that no file of this package has:\n%s", blocks[i])
		}
	}
}
