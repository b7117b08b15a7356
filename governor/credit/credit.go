package credit

import "github.com/flyball-stream/flyball/governor"

// A Count is the amount of data that has passed a point of a channel since the channel
// was created.
type Count struct{ Batches, Bytes int64 }

// Plus returns c plus more data.
func (c Count) Plus(batches, bytes int64) Count { return Count{c.Batches + batches, c.Bytes + bytes} }

// Minus returns the difference of two counts.
func (c Count) Minus(o Count) Count { return Count{c.Batches - o.Batches, c.Bytes - o.Bytes} }

// Below reports whether a sender that has sent c may send another batch.
func (c Count) Below(limit Count) bool { return c.Batches < limit.Batches && c.Bytes < limit.Bytes }

// An Account is the receiver's end of a channel.
type Account struct {
	window    governor.Window
	processed Count
}

// NewAccount returns the account of a new channel. The window is at least one batch and
// one byte, so that no channel starves.
func NewAccount(w governor.Window) Account {
	var a Account
	a.Resize(w)
	return a
}

// Resize changes the window. The minimum of [NewAccount] applies.
func (a *Account) Resize(w governor.Window) {
	a.window = governor.Window{Batches: max(w.Batches, 1), Bytes: max(w.Bytes, 1)}
}

// Process records that data has been processed, which returns its credit to the sender.
func (a *Account) Process(batches, bytes int64) { a.processed = a.processed.Plus(batches, bytes) }

// Window returns the current window.
func (a *Account) Window() governor.Window { return a.window }

// Processed returns the amount of processed data.
func (a *Account) Processed() Count { return a.processed }

// Limit returns the count up to which the sender may send.
func (a *Account) Limit() Count {
	return a.processed.Plus(int64(a.window.Batches), int64(a.window.Bytes))
}

// InFlight returns the data that has been sent and not yet processed.
func (a *Account) InFlight(sent Count) governor.Window {
	d := sent.Minus(a.processed)
	return governor.Window{Batches: int(d.Batches), Bytes: int(d.Bytes)}
}

// Wakes reports whether a sender that waits for credit should resume. It should when
// three quarters of the window are available. The sender then sends several batches
// each time it runs, while the receiver still has some to process.
func Wakes(sent, processed, limit Count) bool {
	window, out, left := limit.Minus(processed), sent.Minus(processed), limit.Minus(sent)
	return out.Batches <= max(1, window.Batches/4) && 4*left.Bytes >= 3*window.Bytes
}

// IsWorthReport reports whether a sender on another host should learn the limit of an
// account now. Sent is the data that has arrived, and reported the limit that the sender
// was last told.
//
// A report costs both hosts a system call, so credit gathers until half of the window is
// free. It waits only while a batch of the channel does, whose end is the next chance for
// a report. So no sender waits for credit that an idle receiver holds.
func IsWorthReport(a *Account, sent, reported Count) bool {
	more := a.Limit().Minus(reported)
	if more == (Count{}) {
		return false
	}
	return sent.Batches <= a.processed.Batches ||
		2*more.Batches >= int64(a.window.Batches) || 2*more.Bytes >= int64(a.window.Bytes)
}
