package schemas

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
)

// lagRounds is how often a schema is asked for again before it counts as missing. The pauses add up to 1.5 seconds,
// in which a node that is behind its leader can catch up.
const lagRounds = 4

// Get returns a schema by its ID, after all schemas to which it refers. No schema refers to a later
// one. The error for an ID that the registry does not have concerns only the record.
func (c *Client) Get(id int) (all []sr.Schema, err error) {
	c.mu.Lock()
	since, wasMissing := c.missing[id]
	c.mu.Unlock()

	err = errNotFound
	if !wasMissing || time.Since(since) >= missingTime {
		rounds := lagRounds
		if wasMissing {
			rounds = 0
		}
		err = c.request(fmt.Sprintf("get schema %d", id), rounds, func(ctx context.Context, n *sr.Client) error {
			s, err := c.schemaByID(ctx, n, id)
			if err == nil {
				all, err = c.withReferences(ctx, n, s, nil, map[sr.SchemaReference]bool{})
			}
			return err
		})
		if err == errNotFound {
			c.mu.Lock()
			if c.missing == nil || len(c.missing) >= maxMissing {
				c.missing = map[int]time.Time{}
			}
			c.missing[id] = time.Now()
			c.mu.Unlock()
		}
	}

	if err == errNotFound {
		return nil, fmt.Errorf("schema registry %v does not have schema %d of the value, or one to which it refers; "+
			"use the registry of the program that wrote it", c.Subject.Server, id)
	}
	return all, err
}

const (
	missingTime = time.Second // after which an ID is asked for again
	maxMissing  = 1024
)

// schemaByID asks a node for a schema. IDs are unique only within a context, which the registry finds by the subject.
// A value may have been written under another subject, so the second request names only the context.
func (c *Client) schemaByID(ctx context.Context, n *sr.Client, id int) (sr.Schema, error) {
	s, err := n.SchemaByID(sr.WithParams(ctx, sr.Subject(c.Subject.Name)), id)
	if isNotFound(err) {
		s, err = n.SchemaByID(sr.WithParams(ctx, sr.Subject(contextOf(c.Subject.Name))), id)
	}
	if err == nil && s.Schema == "" {
		err = errNoSchema
	}
	return s, err
}

// contextOf returns the start of a subject that names its context, such as ":.staging:", or "".
func contextOf(subject string) string {
	if rest, ok := strings.CutPrefix(subject, ":."); ok {
		if name, _, ok := strings.Cut(rest, ":"); ok {
			return ":." + name + ":"
		}
	}
	return ""
}

// inContext returns the name of a subject in the context of the client's subject, unless it names a context itself.
func (c *Client) inContext(subject string) string {
	if contextOf(subject) != "" {
		return subject
	}
	return contextOf(c.Subject.Name) + subject
}

// withReferences appends the schemas to which s refers, and then s.
func (c *Client) withReferences(
	ctx context.Context, n *sr.Client, s sr.Schema, all []sr.Schema, seen map[sr.SchemaReference]bool,
) ([]sr.Schema, error) {
	for _, r := range s.References {
		if seen[r] {
			continue
		}
		seen[r] = true
		// Records outlive the versions that they were written with.
		other, err := n.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), c.inContext(r.Subject), r.Version)
		if err != nil {
			return nil, err
		}

		if all, err = c.withReferences(ctx, n, other.Schema, all, seen); err != nil {
			return nil, err
		}
	}
	return append(all, s), nil
}

// IsKey reports whether the subject is one of keys.
func (c *Client) IsKey() bool { return strings.HasSuffix(c.Subject.Name, "-key") }
