package bind

import (
	"maps"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A function is an expression in which a variable stands for its value, so a value that nothing reads is not computed.
// Where errors are caught, that would show. There the arguments and the statements are computed in their order, each
// statement with its own copy of the handlers. A variable has then been computed before, and cannot fail again.

// A handler is a WHEN of an EXCEPTION clause.
type handler struct {
	states []string // as in expr.Handler
	body   []statement
}

// conditions has the states of the conditions by their names.
var conditions = map[string]string{
	"others": "", "data_exception": "22", "array_subscript_error": "2202E", "case_not_found": caseNotFound,
	"character_not_in_repertoire": "22021", "datetime_field_overflow": row.TimeFieldOverflow,
	"division_by_zero": row.DivisionByZero, "interval_field_overflow": "22015",
	"invalid_argument_for_logarithm": "2201E", "invalid_argument_for_power_function": "2201F",
	"invalid_binary_representation": "22P03", "invalid_character_value_for_cast": "22018",
	"invalid_datetime_format": row.InvalidTimeFormat, "invalid_json_text": "22032",
	"invalid_parameter_value": row.InvalidParameter, "invalid_text_representation": row.InvalidText,
	"invalid_time_zone_displacement_value": row.InvalidZoneOffset, "no_data_found": "P0002",
	"null_value_not_allowed": "22004", "numeric_value_out_of_range": row.NumberOutOfRange,
	"raise_exception": raiseException, "string_data_right_truncation": row.StringTooLong, "substring_error": "22011",
	"too_many_rows": "P0003", "untranslatable_character": row.Untranslatable, "cannot_coerce": "42846",
	"datatype_mismatch": "42804", "feature_not_supported": "0A000", "program_limit_exceeded": "54",
	"syntax_error": "42601",
}

const caseNotFound, raiseException = "20000", "P0001"

// handlers reads the WHENs of an EXCEPTION clause.
func (p *plParser) handlers() (all []handler) {
	p.hasHandler = true
	for len(all) == 0 || p.sees("when") {
		p.expect("when")
		h := handler{states: []string{p.condition()}}
		for p.accept("or") {
			h.states = append(h.states, p.condition())
		}
		p.expect("then")
		h.body = p.statements()
		all = append(all, h)
	}
	return all
}

func (p *plParser) condition() string {
	isCode := p.accept("sqlstate")
	state, ok := conditions[p.word(0)]
	if isCode {
		state = strings.ToUpper(strings.Trim(p.word(0), "'"))
		state, ok = strings.TrimSuffix(state, "000"), len(state) == 5
	}
	if !ok {
		fault.Refuse(p.here(), "the condition "+p.word(0), "catch OTHERS, data_exception or a SQLSTATE")
	}
	p.tokens = p.tokens[1:]
	return state
}

// catches reports whether some statements have an EXCEPTION clause.
func catches(all []statement) bool {
	return slices.ContainsFunc(all, func(s statement) bool {
		return s.handlers != nil || catches(s.then) || catches(s.otherwise)
	})
}

// A catcher is a block with handlers that has been entered.
type catcher struct {
	handlers []handler
	columns  []named     // that the handlers see
	outer    *catcher    // may be nil
	after    []statement // the rest of the function
}

// aside returns the result of f, and then restores the variables and the blocks of the function.
func (b *block) aside(f func() *expr.Expr) *expr.Expr {
	defer func(columns []named, variables map[expr.ID]*expr.Expr, c *catcher) {
		b.columns, b.variables, b.catcher = columns, variables, c
	}(b.columns, b.variables, b.catcher)
	b.variables = maps.Clone(b.variables)
	return f()
}

// nest returns the statements of a block, followed by others. Its handlers do not cover its declarations.
func (b *block) nest(s statement, rest []statement) []statement {
	columns, outer := b.columns, b.catcher
	leave := statement{kind: transition, apply: func() { b.columns, b.catcher = columns, outer }}
	after := slices.Concat([]statement{leave}, rest)
	enter := statement{kind: transition, apply: func() {
		if s.handlers != nil {
			b.catcher = &catcher{s.handlers, b.columns, outer, after}
		}
	}}
	return slices.Concat(s.otherwise, []statement{enter}, s.then, after)
}

// attempt returns an expression that computes e, and goes on with next or a handler. If next is nil, e is the result.
func (b *block) attempt(e *expr.Expr, next func() *expr.Expr, guard []*expr.Expr, result row.Type) *expr.Expr {
	var handlers []expr.Handler
	for c := b.catcher; c != nil && e.MayFail(); c = c.outer {
		for _, h := range c.handlers {
			handlers = append(handlers, expr.Handler{States: h.states, Result: b.aside(func() *expr.Expr {
				b.columns, b.catcher = c.columns, c.outer
				return b.run(slices.Concat(h.body, c.after), guard, result)
			})})
		}
	}
	switch {
	case next == nil && handlers == nil:
		return e
	case next == nil:
		return expr.Catch(e, nil, handlers)
	case handlers != nil:
		return expr.Catch(e, next(), handlers)
	case e.MayFail():
		return expr.After([]*expr.Expr{e}, next())
	}
	return next()
}

// caughtValue is value for a statement that a handler covers. PostgreSQL computes the constants of a statement when
// it gets there, so their errors are caught, too.
func (b *block) caughtValue(bind func() *expr.Expr, t row.Type) (e *expr.Expr) {
	if err := fault.Try(func() { e = bind() }); err != nil {
		if row.StatesOf(err) == nil {
			panic(err)
		}
		return expr.Raise(err, t)
	}
	e.Walk(func(e *expr.Expr) {
		isConstant := len(e.Args) > 0 && !slices.ContainsFunc(e.Args, func(a *expr.Expr) bool {
			return a.Op != expr.OpConst
		})
		if isConstant && fault.Try(func() { e.Compile(nil)(nil) }) != nil {
			fault.Refuse(e.At, "catching the error of a constant in a conditional expression", "use IF and RAISE")
		}
		if e.Op == expr.OpCast && e.Args[0].Type.Scalar().Kind.IsString() && !e.Type.KnowsRejections() {
			fault.Refuse(e.At, "catching the error of a cast to "+e.Type.String(), "test the text with IF")
		}
	})
	return expr.Strict(e)
}

// uncaughtValue is value for a statement that no handler covers, and so none of the functions that it calls.
func (b *block) uncaughtValue(bind func() *expr.Expr) *expr.Expr {
	defer func(was bool) { b.isCatching = was }(b.isCatching)
	b.isCatching = false
	return bind()
}

// variable returns the value of a variable or an argument in a form that is not folded with others.
func (c *Catalog) variable(e *expr.Expr) *expr.Expr {
	if c.isCatching && e.Op == expr.OpConst {
		return expr.After(nil, e)
	}
	return e
}
