package operator

// A Trouble is a problem that a step reports, with its own remedy; see [Site.Report].
type Trouble struct {
	What, Remedy string
	// IsWait says that the step cannot go on, and that What is the thing for which it waits.
	IsWait bool
	// Counter, if set, names a counter of input that the step leaves out. What is empty then, and the report has no end.
	Counter string
}

// Trouble reports a lasting problem of the step until end is called or the attempt ends. The job has a warning
// meanwhile, which the log, the console, the command why and the metrics show. Further calls of end do nothing.
//
// What is a clause, such as "all requests get 401", and remedy says what to do about it. Equal reports are shown once,
// so leave out numbers that keep changing. Viewers of the console see neither text, but the log has both: they must not
// contain secrets.
//
// If Report is nil, Trouble only writes to the log, if there is one.
func (s Site) Trouble(what, remedy string) (end func()) {
	if s.Report != nil {
		return s.Report(Trouble{What: what, Remedy: remedy})
	}
	if s.Log != nil {
		s.Log.Warn(what + "; " + remedy)
	}
	return func() {}
}

// WaitFor is [Site.Wait] with a remedy. An empty one stands for the advice for a service that is down.
func (s Site) WaitFor(what, remedy string) (done func()) {
	switch {
	case s.Report != nil:
		return s.Report(Trouble{What: what, Remedy: remedy, IsWait: true})
	case s.Wait != nil:
		return s.Wait(what)
	}
	return func() {}
}

// LeaveOut is [Site.Count] for input that contributes to no result. The job has a warning with the remedy until the
// counter has stood still for 15 minutes. Viewers see the remedy, so it should be a constant.
func (s Site) LeaveOut(counter string, n int64, remedy string) {
	if s.Report != nil {
		s.Report(Trouble{Counter: counter, Remedy: remedy})
	}
	if s.Count != nil {
		s.Count(counter, n)
	}
}

// Trouble is as [Site.Trouble].
func (r *Runtime) Trouble(what, remedy string) (end func()) {
	return Site{Report: r.Report, Log: r.Log}.Trouble(what, remedy)
}

// LeaveOut is as [Site.LeaveOut], for records that the step has received.
func (r *Runtime) LeaveOut(counter string, n int, remedy string) {
	if r.Report != nil {
		r.Report(Trouble{Counter: counter, Remedy: remedy})
	}
	if r.Count != nil {
		r.Count(counter, n)
	}
}
