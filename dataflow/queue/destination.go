package queue

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/services"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A destination publishes the records of an outbox to a target.
type destination struct {
	target          Target
	format          any
	route, headers  any // functions of the record, or nil
	hasSecret       bool
	consumersDedupe bool
	allowsRepeats   bool

	// Start sets the other fields.
	site   operator.Site
	sender *sender
}

var _ interface {
	operator.Checker
	operator.Claimer
	operator.CommitCoster
	operator.Repeater
	operator.Starter
	outbox.Headed
} = (*destination)(nil)

// maxPublish is the most messages in one call of Publish.
const maxPublish = 1000

// Unwrap lets the engine find the optional interfaces of the target.
func (d *destination) Unwrap() any { return d.target }

func (d *destination) CommitCost() operator.CommitCost { return operator.Cheap }
func (d *destination) Header() []byte                  { return []byte(envelopeVersion) }

func (d *destination) Repeats() (bool, string) {
	_, brokerDedupes := d.target.(Deduplicator)
	return !brokerDedupes && !d.consumersDedupe,
		"if consumers drop repeats by their IDs, " + remedy.Say("use the option queue.ConsumersDeduplicate")
}

func (d *destination) Start(ctx context.Context, site operator.Site) error {
	if err := operator.RoleFormat.Start(ctx, site, d.format); err != nil {
		return err
	}
	if err := probe(ctx, site, d.target); err != nil {
		return err
	}
	s, err := startSender(ctx, site, d.target)
	d.site, d.sender = site, s
	return err
}

func (d *destination) Claim(context.Context, operator.Recovery) error { return d.checkRewind(d.site) }

// Check returns the errors of Start, Claim and the first Send.
func (d *destination) Check(ctx context.Context, t operator.Trial) error {
	for _, token := range t.Tokens {
		if p, err := outbox.Peek(token); err != nil || string(p.Header) != envelopeVersion {
			return errOtherSink()
		}
	}
	if err := cmp.Or(d.checkRewind(t.Site()), services.CheckFormat(ctx, t, d.format)); err != nil || t.IsRepeated {
		return err
	}
	return probe(ctx, services.TrialSite(t), d.target)
}

func (d *destination) checkRewind(site operator.Site) error {
	if site.Rewound() == 0 || d.allowsRepeats {
		return nil
	}
	return site.Consent.Require(operator.Consent{Repeats: true}, site.Restored, fmt.Sprintf("%v may have the records "+
		"after checkpoint %d, and would get them again under new IDs", d.target, site.Restored), "")
}

func errOtherSink() error {
	return operator.Permanent(errors.New("the checkpoint has records of another kind of sink; " +
		"run the earlier flow until it stops cleanly, or " + remedy.Say(remedy.StartAnew)))
}

// Send publishes the records of a commit. Its progress is the number of those that the broker has confirmed.
func (d *destination) Send(ctx context.Context, checkpoint uint64, batches []outbox.Batch) error {
	batch := batches[0]
	saved, _ := binary.Uvarint(batch.Progress) // 0 without progress
	seen, confirmed, savedAt := uint64(0), saved, time.Now()
	save := func() error {
		if confirmed == saved {
			return nil
		}
		saved, savedAt = confirmed, time.Now()
		return batch.SaveProgress(binary.AppendUvarint(nil, confirmed))
	}

	for _, piece := range batch.Pieces {
		messages, err := messagesOf(ctx, piece)
		if err != nil {
			return err
		}
		skipped := min(uint64(len(messages)), confirmed-min(confirmed, seen))
		seen += uint64(len(messages))
		for chunk := range slices.Chunk(messages[skipped:], maxPublish) {
			if err := d.publish(ctx, chunk, checkpoint == d.site.Restored); err != nil {
				return errors.Join(err, save())
			}
			confirmed += uint64(len(chunk))
			if time.Since(savedAt) >= time.Second {
				if err := save(); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func messagesOf(ctx context.Context, piece outbox.Piece) (messages []Outgoing, err error) {
	records, err := piece.Load(ctx)
	if err != nil {
		return nil, err
	}
	for i, record := range records.All() {
		m, ok := parseRecord(record)
		if !ok || string(piece.Header) != envelopeVersion {
			return nil, errOtherSink()
		}
		m.ID = piece.ID + "-" + strconv.Itoa(i)
		messages = append(messages, m)
	}
	return messages, nil
}

// publish publishes messages, and passes those that the broker refuses to the policy.
func (d *destination) publish(ctx context.Context, messages []Outgoing, isRestored bool) error {
	if err := d.sender.publish(ctx, messages, isRestored); err != nil {
		return err
	}
	for _, m := range messages {
		if m.Refusal == nil {
			continue
		}
		record := "the message " + m.ID
		if !d.hasSecret {
			record = string(m.Body)
		}
		if err := d.site.Refuse(record, fmt.Errorf("publish to %v: %w", d.target, m.Refusal)); err != nil {
			return err
		}
	}
	return nil
}
