package agg

// Moments is the accumulator of [Variance].
type Moments struct {
	N       int64
	Mean    float64
	Squares float64 // sum of the squared distances from the mean
}

// Variance returns an aggregate for the sample variance of f of the records, as SQL's
// VAR_SAMP. It is 0 for fewer than two records. It keeps distances from the mean, so it
// stays accurate for large values. Its last digits depend on the order of the records.
func Variance[T any, N Number](f func(T) N) Aggregate[T, Moments, float64] {
	return withFunction(Aggregate[T, Moments, float64]{
		Add:    func(m Moments, v T) Moments { return m.merge(Moments{N: 1, Mean: float64(f(v))}) },
		Merge:  Moments.merge,
		Result: func(m Moments) float64 { return m.Squares / float64(max(m.N-1, 1)) },
		Name:   "variance", Commutative: true,
	}, f)
}

// merge uses the pairwise update of Chan, Golub and LeVeque.
func (a Moments) merge(b Moments) Moments {
	if a.N == 0 {
		return b
	} else if b.N == 0 {
		return a
	}
	d, share := b.Mean-a.Mean, float64(b.N)/float64(a.N+b.N)
	return Moments{a.N + b.N, a.Mean + d*share, a.Squares + b.Squares + d*d*float64(a.N)*share}
}
