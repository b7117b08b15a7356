package agg

import "errors"

// Of1 returns an aggregate whose result is f of the result of a.
func Of1[T, A, R1, R any](a Aggregate[T, A, R1], f func(R1) R) Aggregate[T, A, R] {
	return withFunction(Aggregate[T, A, R]{
		New: a.New, Add: a.Add, Merge: a.Merge, Subtract: a.Subtract, Commutative: a.Commutative,
		Result: func(acc A) R { return f(a.Result(acc)) },
		Name:   a.Name, mistake: a.Validate(),
	}, f)
}

// Of2 returns an aggregate that computes two aggregates in one step. Its result is f of
// their results, such as a struct that names them. Its state is that of a [Tuple].
func Of2[T, A1, A2, R1, R2, R any](
	a1 Aggregate[T, A1, R1], a2 Aggregate[T, A2, R2],
	f func(R1, R2) R,
) Aggregate[T, Pair[A1, A2], R] {
	return withFunction(Of1(Tuple(a1, a2), func(r Pair[R1, R2]) R {
		return f(r.First, r.Second)
	}), f)
}

// Of3 returns an aggregate that computes three aggregates in one step. Its result is f of
// their results, such as a struct that names them. Its state is that of nested tuples.
func Of3[T, A1, A2, A3, R1, R2, R3, R any](
	a1 Aggregate[T, A1, R1], a2 Aggregate[T, A2, R2], a3 Aggregate[T, A3, R3],
	f func(R1, R2, R3) R,
) Aggregate[T, Pair[A1, Pair[A2, A3]], R] {
	return withFunction(Of1(Tuple(a1, Tuple(a2, a3)), func(r Pair[R1, Pair[R2, R3]]) R {
		return f(r.First, r.Second.First, r.Second.Second)
	}), f)
}

// Of4 returns an aggregate that computes four aggregates in one step. Its result is f of
// their results, such as a struct that names them. Its state is that of nested tuples.
func Of4[T, A1, A2, A3, A4, R1, R2, R3, R4, R any](
	a1 Aggregate[T, A1, R1], a2 Aggregate[T, A2, R2], a3 Aggregate[T, A3, R3], a4 Aggregate[T, A4, R4],
	f func(R1, R2, R3, R4) R,
) Aggregate[T, Pair[A1, Pair[A2, Pair[A3, A4]]], R] {
	return withFunction(Of1(Tuple(a1, Tuple(a2, Tuple(a3, a4))), func(r Pair[R1, Pair[R2, Pair[R3, R4]]]) R {
		return f(r.First, r.Second.First, r.Second.Second.First, r.Second.Second.Second)
	}), f)
}

// Of5 is like [Of4] for five aggregates.
func Of5[T, A1, A2, A3, A4, A5, R1, R2, R3, R4, R5, R any](
	a1 Aggregate[T, A1, R1], a2 Aggregate[T, A2, R2], a3 Aggregate[T, A3, R3],
	a4 Aggregate[T, A4, R4], a5 Aggregate[T, A5, R5],
	f func(R1, R2, R3, R4, R5) R,
) Aggregate[T, Pair[A1, Pair[A2, Pair[A3, Pair[A4, A5]]]], R] {
	all := Tuple(a1, Tuple(a2, Tuple(a3, Tuple(a4, a5))))
	return withFunction(Of1(all, func(r Pair[R1, Pair[R2, Pair[R3, Pair[R4, R5]]]]) R {
		rest := r.Second.Second.Second
		return f(r.First, r.Second.First, r.Second.Second.First, rest.First, rest.Second)
	}), f)
}

// Of6 is like [Of4] for six aggregates. For more, nest the calls.
func Of6[T, A1, A2, A3, A4, A5, A6, R1, R2, R3, R4, R5, R6, R any](
	a1 Aggregate[T, A1, R1], a2 Aggregate[T, A2, R2], a3 Aggregate[T, A3, R3],
	a4 Aggregate[T, A4, R4], a5 Aggregate[T, A5, R5], a6 Aggregate[T, A6, R6],
	f func(R1, R2, R3, R4, R5, R6) R,
) Aggregate[T, Pair[A1, Pair[A2, Pair[A3, Pair[A4, Pair[A5, A6]]]]], R] {
	all := Tuple(a1, Tuple(a2, Tuple(a3, Tuple(a4, Tuple(a5, a6)))))
	return withFunction(Of1(all, func(r Pair[R1, Pair[R2, Pair[R3, Pair[R4, Pair[R5, R6]]]]]) R {
		rest := r.Second.Second.Second
		return f(r.First, r.Second.First, r.Second.Second.First, rest.First, rest.Second.First, rest.Second.Second)
	}), f)
}

// Where returns an aggregate that applies a to the records for which keep returns true.
// If there is none, the result is that of no records, such as 0.
func Where[T, A, R any](keep func(T) bool, a Aggregate[T, A, R]) Aggregate[T, A, R] {
	w := a
	w.Add = func(acc A, v T) A {
		if keep(v) {
			return a.Add(acc, v)
		}
		return acc
	}
	w.Name, w.mistake = a.Name+" where", a.Validate()
	return withFunction(w, keep)
}

// On returns an aggregate that applies a to f of the records.
func On[T, V, A, R any](f func(T) V, a Aggregate[V, A, R]) Aggregate[T, A, R] {
	return withFunction(Aggregate[T, A, R]{
		New: a.New, Merge: a.Merge, Subtract: a.Subtract, Commutative: a.Commutative, Result: a.Result,
		Add:  func(acc A, v T) A { return a.Add(acc, f(v)) },
		Name: a.Name, mistake: a.Validate(),
	}, f)
}

// Partial returns an aggregate that combines accumulators of a and computes the
// result of a. Use it after dataflow.Combine. It requires the Merge function of a.
func Partial[T, A, R any](a Aggregate[T, A, R]) Aggregate[A, A, R] {
	return Aggregate[A, A, R]{
		New: a.New, Add: a.Merge, Merge: a.Merge, Subtract: a.Subtract,
		Commutative: a.Commutative, Result: a.Result, Name: a.Name, mistake: a.mistake,
	}
}

// Pair holds the accumulators or the results of the two aggregates of a [Tuple].
type Pair[A, B any] struct {
	First  A
	Second B
}

// Tuple returns an aggregate that computes two aggregates in one step. Nest it for
// more.
func Tuple[T, A, B, R, S any](
	a Aggregate[T, A, R], b Aggregate[T, B, S],
) Aggregate[T, Pair[A, B], Pair[R, S]] {
	both := func(f func(x, y A) A, g func(x, y B) B) func(x, y Pair[A, B]) Pair[A, B] {
		if f == nil || g == nil {
			return nil
		}
		return func(x, y Pair[A, B]) Pair[A, B] {
			return Pair[A, B]{f(x.First, y.First), g(x.Second, y.Second)}
		}
	}

	return Aggregate[T, Pair[A, B], Pair[R, S]]{
		New: func() Pair[A, B] { return Pair[A, B]{a.Zero(), b.Zero()} },
		Add: func(p Pair[A, B], v T) Pair[A, B] {
			return Pair[A, B]{a.Add(p.First, v), b.Add(p.Second, v)}
		},
		Merge:    both(a.Merge, b.Merge),
		Subtract: both(a.Subtract, b.Subtract),
		Result: func(p Pair[A, B]) Pair[R, S] {
			return Pair[R, S]{a.Result(p.First), b.Result(p.Second)}
		},
		Commutative: a.Commutative && b.Commutative,
		Name:        a.Name + " and " + b.Name,
		mistake:     errors.Join(a.Validate(), b.Validate()),
	}
}
