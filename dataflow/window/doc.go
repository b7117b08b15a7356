// Package window describes windows of event time or processing time, in which keyed streams are aggregated or joined.
//
//   - [Spec] says how time is cut. [Tumbling], [Sliding], [Cumulative], [Calendar], [Session] and [Global] make one;
//     its methods set an offset of the bounds and an allowed lateness.
//   - [Pane] is the result of one key's window, and [Revision] one that may be replaced.
//
// Programs use windows with the verbs of package dataflow:
//
//	hourly := dataflow.Window(byCustomer, window.Tumbling(time.Hour).AllowLateness(time.Minute))
//	revenue := dataflow.Aggregate(hourly, "revenue", agg.Sum(cents))
//	late := dataflow.Late(hourly, "too-late")
//
// # The life of a window
//
// A window is half-open, [start, end). It fires when the watermark reaches its end, because no earlier record is
// expected then. It is dropped when the watermark reaches its end plus the allowed lateness. A record is late if all
// of its windows have been dropped. Watermarks are made at the sources and merged by the engine.
//
// # Guarantees
//
// The results are those of adding every record to each of its windows, whatever the order of the records. The event
// time of a result is the last instant of its window, so the result is on time for windows downstream. Windows are
// emitted in the order of their ends, and keys in the order of their first records. A restore changes neither. (Sums
// of floats may differ in the last digit after a restore, because parts are added in another order.) A window that
// fired before a checkpoint does not fire again after it, but each record within the allowed lateness emits it again
// at once. Windows without records emit nothing.
//
// A record costs one table update in all kinds of windows. A sliding window costs each of its keys a constant number of
// merges per slide, amortised, however many slides it spans. A key without records in any window is removed from the
// state.
//
// # Processing time
//
// [Spec.ProcessingTime] makes tumbling, sliding and session windows use the clock of the machine. A record belongs to
// the windows of the moment at which it is processed, whatever its event time. A window fires when the clock reaches
// its end, up to the engine's linger of some milliseconds later, even if no record arrives. At the end of the input
// all open windows fire at once. A restore fires the windows that have ended since the checkpoint, and does not
// repeat those that had fired.
//
//	perMinute := dataflow.Window(byUser, window.Tumbling(time.Minute).ProcessingTime())
//
// Every record counts once in each of its windows, even after failures. But the windows depend on when a record is
// processed, so another run gives other results. If the clock is set back, time stands still until the clock has
// caught up. No record is late. Windows of two streams cannot be joined, because the pairs would depend on speed. The
// event time of a result is the last instant of its window on the clock, or the watermark if that is later. It is
// unrelated to the event times of the records, and never late for windows of event time downstream.
//
// # Early results
//
// AggregateEarly emits a [Revision] for each window that has changed, and one that is [OnTime] even if nothing has.
// With [Global] it gives running totals at a limited rate. A record changes all of its sliding or cumulative windows,
// so each of them is emitted, at the cost of merging all its slides. AggregateEarly does not take SplitHotKeys; use
// Combine for hot keys.
//
// All revisions have the last instant of their window as event time. So a later step with InOrder or Expire holds early
// ones until the window ends. WindowTable applies them at once, under their [ID]. Its table has no versions in event
// time, so it does not suit AsOf.
//
// A second window would count each revision. This aggregate counts only the last one of each window, and none if that
// is withdrawn:
//
//	total := agg.OfLatest(dataflow.Revision[string, int64].ID, agg.Sum(value))
package window
