package operator

import "errors"

// Permanent marks an error that would occur again in the next attempt, such as a
// missing column in a header. The flow then fails immediately instead of
// restarting. Connectors and functions of a flow can use it. It returns nil if err
// is nil.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return &permanent{err}
}

type permanent struct{ err error }

func (p *permanent) Error() string { return p.err.Error() }

func (p *permanent) Unwrap() error { return p.err }

// IsPermanent reports whether err or an error that it wraps is marked as
// [Permanent].
func IsPermanent(err error) bool {
	return errors.As(err, new(*permanent))
}

// Unavailable marks the error of a service that cannot be reached, such as a broker
// that does not answer. A flow that has started keeps restarting until the service
// is back, without a limit. It returns nil if err is nil.
func Unavailable(err error) error {
	if err == nil {
		return nil
	}
	return &unavailable{err}
}

type unavailable struct{ err error }

func (u *unavailable) Error() string { return u.err.Error() }

func (u *unavailable) Unwrap() error { return u.err }

// IsUnavailable reports whether err or an error that it wraps is marked as
// [Unavailable].
func IsUnavailable(err error) bool {
	return errors.As(err, new(*unavailable))
}

// Denied marks the failure of a login that only a user can mend, such as a wrong
// password or an untrusted certificate. It is [Permanent], so a flow does not start.
// A flow that restarts or fails over has logged in before, and waits as for an
// [Unavailable] service, because credentials are rotated. It returns nil if err is nil.
func Denied(err error) error {
	if err == nil {
		return nil
	}
	return Permanent(&denied{err})
}

type denied struct{ err error }

func (d *denied) Error() string { return d.err.Error() }

func (d *denied) Unwrap() error { return d.err }

// IsDenied reports whether err or an error that it wraps is marked as [Denied].
func IsDenied(err error) bool {
	return errors.As(err, new(*denied))
}
