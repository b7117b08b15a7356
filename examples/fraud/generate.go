package main

import (
	"math/rand/v2"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
)

const (
	cards    = 2000
	spacing  = 100 * time.Millisecond // between payments, in event time
	disorder = 5 * time.Second
)

var (
	opening   = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	countries = []string{"AT", "BR", "DE", "FR", "JP", "US"}
)

// generate adds the source of payments.
func (p Params) generate(g *dataflow.Graph) dataflow.Stream[Payment] {
	opts := []dataflow.ReadOption[Payment]{
		gen.Splits[Payment](1),
		dataflow.EventTime(func(p Payment) time.Time { return p.At }, disorder),
	}
	if p.Rate > 0 {
		opts = append(opts, gen.Rate[Payment](p.Rate))
	}
	return gen.Records(g, "payments", p.Payments, payment, opts...)
}

// payment returns the payment with a number. Of each thousand, four are those of a thief. They are so
// close in time that they often arrive in another order than they were made in.
func payment(i int64) Payment {
	rnd := rand.New(rand.NewPCG(1, uint64(i)))
	p := Payment{
		ID: i, Card: rnd.IntN(cards), Country: countries[rnd.IntN(len(countries))],
		Cents: 50 + int64(rnd.ExpFloat64()*60_00),
		At:    opening.Add(time.Duration(i)*spacing + time.Duration(rnd.Int64N(int64(disorder)))),
	}
	stolen := int(i / 1000 * 37 % cards)
	switch i % 1000 {
	case 500, 510, 520:
		p.Card, p.Cents = stolen, 50+rnd.Int64N(100)
	case 545:
		p.Card, p.Cents = stolen, 500_00+rnd.Int64N(500_00)
	}
	return p
}
