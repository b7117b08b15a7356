package operator

import (
	"context"
	"reflect"
)

// A Role is a part of a connector. It belongs to the engine, as do the functions that take one.
type Role uint

// The roles.
const (
	RoleSource Role = 1 << iota
	RoleReader
	RoleSink
	RoleWriter
	RoleTransaction // a [Prepared]
	RoleFormat      // a format.Format, or a converter of records
	RoleDestination // an outbox.Destination, which also has the hooks of a sink

	sourceOrSink = RoleSource | RoleSink
	everyRole    = ^Role(0)
)

var roleNames = map[Role]string{
	RoleSource: "source", RoleReader: "reader", RoleSink: "sink", RoleWriter: "writer",
	RoleTransaction: "transaction", RoleFormat: "format", RoleDestination: "destination",
}

// String returns the role as a noun, such as "reader".
func (r Role) String() string { return roleNames[r] }

// A hook is an optional interface, with the roles in which the engine looks for it.
type hook struct {
	reflect.Type
	roles Role
}

// hooks has all optional interfaces of connectors. Tests compare it with the package comment and the calls of [As].
var hooks = []hook{
	{reflect.TypeFor[unwrapper](), everyRole},

	{reflect.TypeFor[Checker](), sourceOrSink | RoleFormat},
	{reflect.TypeFor[Starter](), sourceOrSink | RoleFormat},
	{reflect.TypeFor[Buffered](), sourceOrSink},
	{reflect.TypeFor[Describer](), sourceOrSink},
	{reflect.TypeFor[Forgetter](), sourceOrSink},
	{reflect.TypeFor[Keeper](), sourceOrSink},
	{reflect.TypeFor[Located](), sourceOrSink},

	{reflect.TypeFor[CachedLister](), RoleSource},
	{reflect.TypeFor[Catcher](), RoleSource},
	{reflect.TypeFor[Committer](), RoleSource},
	{reflect.TypeFor[Endless](), RoleSource},
	{reflect.TypeFor[Loader](), RoleSource},
	{reflect.TypeFor[Omitter](), RoleSource},
	{reflect.TypeFor[Pacer](), RoleSource},
	{reflect.TypeFor[Poller](), RoleSource},
	{reflect.TypeFor[Pruner](), RoleSource},
	{reflect.TypeFor[Redeliverer](), RoleSource},
	{reflect.TypeFor[Rereader](), RoleSource},
	{reflect.TypeFor[Reserver](), RoleSource},
	{reflect.TypeFor[ResourceReader](), RoleSource},
	{reflect.TypeFor[Restorer](), RoleSource},
	{reflect.TypeFor[Resumer](), RoleSource},
	{reflect.TypeFor[Rewinder](), RoleSource},
	{reflect.TypeFor[SplitDescriber](), RoleSource},
	{reflect.TypeFor[TableLoader](), RoleSource},
	{reflect.TypeFor[Unordered](), RoleSource},
	{reflect.TypeFor[Verifier](), RoleSource},

	{reflect.TypeFor[Acknowledger](), RoleReader},
	{reflect.TypeFor[Advancer](), RoleReader},
	{reflect.TypeFor[Awaiter](), RoleReader},
	{reflect.TypeFor[Continuer](), RoleReader},
	{reflect.TypeFor[Reopener](), RoleReader},
	{reflect.TypeFor[Urger](), RoleReader},
	{reflect.TypeFor[WatermarkHolder](), RoleReader},
	{reflect.TypeFor[originReader](), RoleReader},

	{reflect.TypeFor[Backlogger](), RoleSink},
	{reflect.TypeFor[Claimer](), RoleSink},
	{reflect.TypeFor[CommitCoster](), RoleSink},
	{reflect.TypeFor[Expirer](), RoleSink},
	{reflect.TypeFor[GroupCommitter](), RoleSink},
	{reflect.TypeFor[GroupMember](), RoleSink},
	{reflect.TypeFor[Ledgered](), RoleSink},
	{reflect.TypeFor[Progressor](), RoleSink},
	{reflect.TypeFor[Repeater](), RoleSink},
	{reflect.TypeFor[ResourceWriter](), RoleSink},
	{reflect.TypeFor[Sharded](), RoleSink},
	{reflect.TypeFor[TokenChecker](), RoleSink},

	{reflect.TypeFor[BarrierPreparer](), RoleWriter},
	{reflect.TypeFor[Filler](), RoleWriter},

	{reflect.TypeFor[Remainder](), RoleTransaction},

	{reflect.TypeFor[formatChecker](), RoleFormat},

	{reflect.TypeFor[outboxHeaded](), RoleDestination},
	{reflect.TypeFor[outboxStore](), RoleDestination},
}

// These hooks have no exported name.
type (
	unwrapper    interface{ Unwrap() any }
	originReader interface{ Origin() Origin }
)

// These hooks repeat interfaces of packages that import this one.
type (
	formatChecker interface {
		CheckAppend() error
		CheckDecode() error
	}
	outboxHeaded interface{ Header() []byte }
	outboxStore  interface {
		Put(ctx context.Context, id string, data []byte) error
		Get(ctx context.Context, id string) ([]byte, error)
		Delete(ctx context.Context, from, to string) error
	}
)

// As returns the connector as a T, or the first connector that it wraps and that is
// a T. A connector that wraps another one has a method Unwrap() any. The engine
// uses As to find the optional interfaces of a connector.
func As[T any](connector any) (T, bool) {
	for {
		if t, ok := connector.(T); ok {
			return t, true
		}
		u, ok := connector.(unwrapper)
		if !ok {
			var none T
			return none, false
		}
		connector = u.Unwrap()
	}
}
