package bind

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// Each subquery has its own columns, so two with the same text are not equal expressions. They are twins. GROUP BY
// and DISTINCT take a twin for its like, but only where the query is wrong otherwise, so that other plans stay.

// A phrase is a subquery or a call that a block has bound.
type phrase struct {
	syntax *ast.Node
	value  *expr.Expr
}

// remember records the value of a node if that has a deferred part, and returns it.
func (b *block) remember(n *ast.Node, value *expr.Expr) *expr.Expr {
	if b.hasDeferred(value) {
		b.phrases = append(b.phrases, phrase{n, value})
	}
	return value
}

// recall returns the value of the first phrase with the text of a node, or nil.
func (b *block) recall(n *ast.Node) *expr.Expr {
	for _, p := range b.phrases {
		if sameSyntax(p.syntax, n) {
			return p.value
		}
	}
	return nil
}

// sameSyntax reports whether two trees differ only in their positions.
func sameSyntax(a, b proto.Message) bool {
	a, b = proto.Clone(a), proto.Clone(b)
	clearPositions(a.ProtoReflect())
	clearPositions(b.ProtoReflect())
	return proto.Equal(a, b)
}

func clearPositions(m protoreflect.Message) {
	m.Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		for _, suffix := range []string{"location", "list_start", "list_end"} {
			if strings.HasSuffix(string(f.Name()), suffix) {
				m.Clear(f)
			}
		}
		return true
	})
	for _, child := range children(m) {
		clearPositions(child)
	}
}

// areTwins reports whether two expressions are equal but for twins.
func (b *block) areTwins(x, y *expr.Expr) bool {
	i := slices.IndexFunc(b.phrases, func(p phrase) bool { return p.value.Equal(x) })
	j := slices.IndexFunc(b.phrases, func(p phrase) bool { return p.value.Equal(y) })
	if i >= 0 && j >= 0 {
		return sameSyntax(b.phrases[i].syntax, b.phrases[j].syntax)
	}
	like := *x
	like.Args = y.Args
	return like.Equal(y) && slices.EqualFunc(x.Args, y.Args, b.areTwins)
}

// twinAmong returns the twin of an expression among some keys, or nil if it has none or is a key itself.
func (b *block) twinAmong(keys []*expr.Expr, e *expr.Expr) *expr.Expr {
	i := slices.IndexFunc(keys, func(key *expr.Expr) bool { return b.areTwins(key, e) })
	if i < 0 || slices.ContainsFunc(keys, e.Equal) {
		return nil
	}
	return keys[i]
}

// groupTwins replaces the parts of expressions that have several values in a group by their twins among its keys.
func (b *block) groupTwins(keys []*expr.Expr, following ...[]*expr.Expr) {
	if !slices.ContainsFunc(keys, b.hasDeferred) {
		return
	}
	for _, c := range b.groupingSets.calls {
		following = append(following, c.args)
	}
	input := b.node.Columns()
	var varies func(e *expr.Expr) bool
	varies = func(e *expr.Expr) bool {
		return !slices.ContainsFunc(keys, e.Equal) &&
			(input[e.Column] && !b.dependsOn(e, keys) || slices.ContainsFunc(b.operands(e), varies))
	}
	replaced, kept := rel.Columns{}, b.reads(keys...)
	var rewrite func(list []*expr.Expr)
	rewrite = func(list []*expr.Expr) {
		for i, e := range list {
			list[i] = e.Replace(func(e *expr.Expr) *expr.Expr {
				if !varies(e) {
					return e
				}
				twin := b.twinAmong(keys, e)
				if twin != nil {
					maps.Copy(replaced, b.reads(e))
				} else if d := b.deferredOf(e); d != nil {
					rewrite(d.args)
				}
				return twin
			})
		}
	}
	for _, list := range following {
		rewrite(list)
		maps.Copy(kept, b.reads(list...))
	}
	b.deferred = slices.DeleteFunc(b.deferred, func(d *deferred) bool {
		return replaced[d.column.Column] && !kept[d.column.Column]
	})
}

// twinsAmong returns expressions with those replaced that have a twin among some keys.
func (b *block) twinsAmong(keys, all []*expr.Expr) []*expr.Expr {
	return apply(all, func(e *expr.Expr) *expr.Expr { return cmp.Or(b.twinAmong(keys, e), e) })
}
