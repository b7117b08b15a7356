package queue

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/services"
	"github.com/flyball-stream/flyball/dataflow/internal/trouble"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A sender keeps a publisher connected during one attempt.
type sender struct {
	target   Target
	site     operator.Site
	outage   *remote.Outage
	window   time.Duration // of a [Deduplicator], or 0
	troubles trouble.Set

	mu        sync.Mutex
	publisher Publisher // nil while there is no connection
	isClosed  bool
}

// A broker that has not confirmed messages is shown as a wait after slowConfirm, and given up after confirmTimeout.
const slowConfirm, confirmTimeout = 5 * time.Second, 2 * time.Minute

// startSender returns a sender that disconnects when the attempt ends.
func startSender(attempt context.Context, site operator.Site, to Target) (*sender, error) {
	s := &sender{target: to, site: site, outage: remote.NewOutageFor(site.WaitFor)}
	if d, ok := to.(Deduplicator); ok {
		ctx, cancel := context.WithTimeout(attempt, callTimeout)
		defer cancel()
		window, err := d.DuplicateWindow(ctx)
		if err != nil {
			return nil, markStartError(to, err)
		}
		s.window = window
		site.Log.Info("the broker drops repeated messages by their IDs", "within", window)
	}
	context.AfterFunc(attempt, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.isClosed = true
		s.disconnect()
		s.troubles.EndAll()
	})
	return s, nil
}

// publish waits until the broker has confirmed or refused all messages. IsRestored says that an earlier attempt may
// have published them.
func (s *sender) publish(ctx context.Context, messages []Outgoing, isRestored bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isClosed {
		return context.Canceled
	}
	var firstTry time.Time
	if isRestored {
		firstTry = messages[0].Time
	}
	repeats := 0
	if isRestored {
		repeats = len(messages)
	}
	err := s.outage.RetryFor(ctx, func() error {
		if err := s.connect(ctx); err != nil {
			return err
		}
		if firstTry.IsZero() {
			firstTry = time.Now()
		}
		err := s.try(ctx, messages)
		if err == nil {
			return nil
		}
		s.disconnect()
		for len(messages) > 0 && (messages[0].IsConfirmed || messages[0].Refusal != nil) {
			messages = messages[1:]
		}
		repeats = max(repeats, len(messages))
		if len(messages) == 0 {
			return nil
		}
		return err
	}, func(err error) remote.Cause { return services.CauseOf(s.target, err) })
	if err != nil {
		return fmt.Errorf("publish to %v: %w", s.target, err)
	}
	if repeats > 0 {
		s.reportRepeat(repeats, time.Since(firstTry))
	}
	return nil
}

func (s *sender) connect(ctx context.Context) error {
	if s.publisher != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	p, err := s.target.Connect(ctx, s.site)
	if err == nil {
		s.publisher = p
	}
	return err
}

func (s *sender) disconnect() {
	if s.publisher != nil {
		_ = s.publisher.Close() // unconfirmed messages are sent again
		s.publisher = nil
	}
}

// try calls Publish once, and shows a wait if that takes long.
func (s *sender) try(ctx context.Context, messages []Outgoing) error {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	shown := make(chan func(), 1)
	slow := time.AfterFunc(slowConfirm, func() {
		shown <- s.outage.Begin(fmt.Sprintf("%v, which does not confirm messages", s.target))
	})
	defer func() {
		if !slow.Stop() {
			(<-shown)()
		}
	}()
	for i := range messages {
		messages[i].Refusal, messages[i].IsConfirmed = nil, false
	}
	return s.publisher.Publish(ctx, messages)
}

// reportRepeat counts messages that may have been published twice, and warns if the broker has forgotten their IDs.
func (s *sender) reportRepeat(n int, after time.Duration) {
	s.site.Count("republished", int64(n))
	if s.window > 0 && after > s.window {
		s.site.Count("republished_late", int64(n))
		s.troubles.Renew(s.site, "window",
			fmt.Sprintf("messages were published again after the broker's duplicate window of %v, so %v may have "+
				"them twice", s.window, s.target),
			"make the duplicate window longer than any outage")
	}
}
