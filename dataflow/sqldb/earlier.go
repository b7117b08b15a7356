package sqldb

import (
	"context"
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// warnOfEarlierState warns a state that has written nothing if the table has the output of another state of its job.
// That may have stopped only for a moment, or for good, so it is no reason to refuse. The ledger must exist.
func (s *sink) warnOfEarlierState(ctx context.Context, c *conn, at operator.Site, warn func(string)) error {
	var id, text, whose string
	const query = "SELECT id, layout FROM " + ledger + " WHERE target = ? AND checkpoint > 0 AND layout <> ''"
	err := c.query(ctx, query, []any{s.target.Table}, func() {
		var e entry
		e.decode(text)
		switch n := e.note; {
		case strings.HasPrefix(id, entryID(at.State, "")):
		case n.Job == at.Job.Name && n.Job != "" && (n.Variant == at.Job.Variant || s.replaces()):
			whose = fmt.Sprintf("another state of job %q", n.Job)
		case n.Job == "" && whose == "" && strings.HasSuffix(id, entryID("", at.Step)):
			whose = fmt.Sprintf("another state with a step %q, which may be of this job", at.Step)
		}
	}, &id, &text)
	if err != nil || whose == "" {
		return err
	}
	if isEmpty, err := c.isEmpty(ctx, s.target.Table); isEmpty || err != nil {
		return err
	}

	effect := "writes that output again"
	if s.replaces() {
		effect = "replaces those rows"
	}
	warn(fmt.Sprintf("table %s has the output of %s, and this new state %s; to continue the other one, start with its "+
		"-state or -copies-url; if this is another job, %s", s.target.Table, whose, effect,
		remedy.Say("name this job with -job or Config.Name")))
	return nil
}
