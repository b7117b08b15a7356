package agg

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
// their results, such as a struct that names them. Its state is that of nested tuples. For more
// aggregates, nest the calls.
func Of4[T, A1, A2, A3, A4, R1, R2, R3, R4, R any](
	a1 Aggregate[T, A1, R1], a2 Aggregate[T, A2, R2], a3 Aggregate[T, A3, R3], a4 Aggregate[T, A4, R4],
	f func(R1, R2, R3, R4) R,
) Aggregate[T, Pair[A1, Pair[A2, Pair[A3, A4]]], R] {
	return withFunction(Of1(Tuple(a1, Tuple(a2, Tuple(a3, a4))), func(r Pair[R1, Pair[R2, Pair[R3, R4]]]) R {
		return f(r.First, r.Second.First, r.Second.Second.First, r.Second.Second.Second)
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
