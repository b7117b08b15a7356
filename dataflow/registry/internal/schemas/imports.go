package schemas

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/sr"
)

// AddImports adds the schemas to which s refers, directly or not, under the names by which they are imported.
func (c *Client) AddImports(byName map[string]sr.Schema, s sr.Schema) error {
	for _, r := range s.References {
		if _, ok := byName[r.Name]; ok {
			continue
		}
		var found sr.SubjectSchema
		get := func(ctx context.Context, n *sr.Client) (err error) {
			found, err = n.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), c.inContext(r.Subject), r.Version)
			return err
		}
		if err := c.request(fmt.Sprintf("get version %d of %q", r.Version, r.Subject), lagRounds, get); err != nil {
			return err
		}
		byName[r.Name] = found.Schema
		if err := c.AddImports(byName, found.Schema); err != nil {
			return err
		}
	}
	return nil
}
