package schemas

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// ErrNotRegistered is the error for a schema that a read-only registry does not have. The sink then calls
// [Client.Latest].
var ErrNotRegistered = errors.New("the schema is not registered")

// Put registers a schema under the subject and returns its ID. If the registry is read-only, it looks
// up the schema instead.
func (c *Client) Put(s sr.Schema) (id int, err error) { return c.put(c.Subject.Name, s) }

func (c *Client) put(subject string, s sr.Schema) (id int, err error) {
	if c.Subject.Server.ReadOnly {
		found, err := c.lookUp(subject, s, 0)
		if err == errNotFound {
			err = ErrNotRegistered
		}
		return found.ID, err
	}

	action := fmt.Sprintf("register the schema of %q", subject)
	if c.isTrial {
		return 0, c.checkCompatible(action, subject, s)
	}
	err = c.request(action, lagRounds, func(ctx context.Context, n *sr.Client) (err error) {
		if id, err = n.RegisterSchema(ctx, subject, s, -1, -1); err == nil && id == 0 {
			err = errNoSchema
		}
		return err
	})
	return id, c.lagging(action, err)
}

// checkCompatible returns an error if the registry says that a new schema does not fit the latest version of its
// subject. It leaves all other errors to the registration.
func (c *Client) checkCompatible(action, subject string, s sr.Schema) error {
	if _, err := c.lookUp(subject, s, 0); err != errNotFound {
		return nil
	}
	const latest = -1
	var answer sr.CheckCompatibilityResult
	if c.request(action, 0, func(ctx context.Context, n *sr.Client) (err error) {
		answer, err = n.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), subject, latest, s)
		return err
	}) != nil || answer.Is {
		return nil
	}
	return operator.Permanent(fmt.Errorf("%s at schema registry %v: it is incompatible with the latest version: %q; %s",
		action, c.Subject.Server, answer.Messages, remedies[http.StatusConflict]))
}

// PutImport is Put for a schema to which others refer by a name. The name is also its subject.
func (c *Client) PutImport(name string, s sr.Schema) (sr.SchemaReference, error) {
	subject := c.inContext(name)
	if _, err := c.put(subject, s); err != nil {
		return sr.SchemaReference{}, err
	}
	if c.isTrial { // a schema that refers to a new import cannot be checked
		found, _ := c.lookUp(subject, s, 0)
		return sr.SchemaReference{Name: name, Subject: name, Version: found.Version}, nil
	}
	found, err := c.lookUp(subject, s, lagRounds)
	return sr.SchemaReference{Name: name, Subject: name, Version: found.Version},
		c.lagging(fmt.Sprintf("look up the schema of %q", subject), err)
}

// lagging replaces errNotFound for a request about schemas that were just registered.
func (c *Client) lagging(action string, err error) error {
	if err != errNotFound {
		return err
	}
	return operator.Unavailable(fmt.Errorf("%s at schema registry %v: it does not find a schema that it has accepted; "+
		"check that its nodes are in sync", action, c.Subject.Server))
}

// lookUp finds the ID and version of a schema.
func (c *Client) lookUp(subject string, s sr.Schema, rounds int) (found sr.SubjectSchema, err error) {
	action := fmt.Sprintf("look up the schema of %q", subject)
	err = c.request(action, rounds, func(ctx context.Context, n *sr.Client) (err error) {
		if found, err = n.LookupSchema(ctx, subject, s); err == nil && found.ID == 0 {
			err = errNoSchema
		}
		return err
	})
	return found, err
}

// Latest returns the ID of the latest version of the subject for which fits returns nil. The argument of fits is like
// the result of [Client.Get]. Earlier versions count, too, so that a new version does not stop a flow that restarts.
func (c *Client) Latest(fits func(all []sr.Schema) error) (id int, err error) {
	subject := c.Subject.Name
	action := fmt.Sprintf("look up the schema of %q", subject)
	var versions []int
	err = c.request(action, 0, func(ctx context.Context, n *sr.Client) (err error) {
		versions, err = n.SubjectVersions(ctx, subject)
		return err
	})
	if err != nil && err != errNotFound {
		return 0, err
	}
	slices.Sort(versions)

	difference := ""
	for _, version := range slices.Backward(versions) {
		var all []sr.Schema
		err := c.request(action, 0, func(ctx context.Context, n *sr.Client) error {
			s, err := n.SchemaByVersion(ctx, subject, version)
			if err == nil {
				id = s.ID
				all, err = c.withReferences(ctx, n, s.Schema, nil, map[sr.SchemaReference]bool{})
			}
			return err
		})
		if err == errNotFound {
			continue // it was deleted meanwhile
		}
		if err != nil {
			return 0, err
		}
		if err = fits(all); err == nil {
			return id, nil
		}
		if difference == "" {
			difference = fmt.Sprintf(", and version %d differs: %v", version, err)
		}
	}
	return 0, operator.Permanent(fmt.Errorf("%s at schema registry %v: it is not there%s; "+
		remedy.Say("give the type the fields of a version, register its schema, or let the flow do so (without "+
			"ReadOnly)"),
		action, c.Subject.Server, difference))
}
