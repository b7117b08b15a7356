package motion_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/bind"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/motion"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// bounds are conditions on the column at that change a few times at most.
var bounds = []string{
	"at > now() - interval '30 days'", "at <= now()", "now() - at < interval '36 hours'", "at::date = current_date",
	"at > current_date - 7", "current_date - at::date BETWEEN 3 AND 40", "at >= now() - interval '1 month'",
	"at::timestamp < localtimestamp + interval '1 day 2 hours'", "extract(epoch FROM now() - at) / 3600 > 5.5",
	"at::timestamp > now() AT TIME ZONE 'America/New_York'", "at >= date_trunc('hour', now()) - interval '1 hour'",
	"coalesce(nullif(at, at), now()) > at", "at::date > date(current_timestamp - interval '90 days')",
	"at > current_timestamp(0)", "at < date_bin('15 min', now(), '2001-01-01')", "at > 'now'::text::date",
	"date_part('epoch', at) * 1000 > 1000 * date_part('epoch', now()) - 86400000",
	"tstzrange(at, at + interval '1 day') @> now()", "current_date <@ daterange(at::date, NULL)",
}

// steps are values that change now and then.
var steps = []string{
	"date_trunc('month', at) = date_trunc('month', now())", "date_trunc('week', now(), 'Asia/Kathmandu')",
	"extract(year FROM age(now(), at))", "extract(day FROM age(at, now()))", "age(at)", "to_char(now(), 'YYYY-MM')",
	"greatest(0, date_part('day', now() - at))", "extract(hour FROM now() - at + interval '90 min')",
	"extract(hour FROM now())", "extract(dow FROM now() + interval '1 year')", "least(at, now())::date",
	"floor(extract(epoch FROM at - now()) / 86400)", "(extract(epoch FROM now() - at) / 3600)::int",
	"(CASE WHEN at < now() THEN at ELSE now() END)::date", "at > now() - interval '1 month 1 day'",
	"1 / (current_date - at::date)", "age(now(), at) > interval '1 month'", "now() - at IS NULL",
	"(now() AT TIME ZONE 'UTC') AT TIME ZONE 'Europe/Berlin' > at",
	"generate_series(date_trunc('day', now()), now(), '5 hours')",
}

var continuous = []string{"now()", "now() - at", "to_char(now(), 'HH24')", "length(now()::text)"}

type subject struct {
	*motion.Predictor
	e    *expr.Expr
	eval expr.Eval
}

func newSubject(text string, zone *time.Location) subject {
	c := bind.NewCatalog()
	c.Zone = zone
	columns := []connector.Column{{Name: "at", Type: row.Type{Kind: row.Timestamptz}}}
	c.Input(rel.Source{Table: connector.Table{Name: "t", Columns: columns}}, "")
	v := c.Query("q", &fault.Script{Text: "SELECT " + text + " FROM t"}).Node.View
	e := v.Exprs[0]
	if v.Node.Kind == rel.Expand {
		e = motion.Series(v.Node.Set, v.Node.Exprs)[1]
	}
	slot := func(id expr.ID) int {
		if id == expr.ClockID {
			return 0
		}
		return 1
	}
	return subject{motion.New(e, zone, slot), e, e.Compile(slot)}
}

func instant(micros int64) row.Value { return row.Value{Kind: row.Timestamptz, N: micros} }

func (s subject) valueAt(now int64, at row.Value) row.Value {
	v := row.TextOf("an error")
	fault.Try(func() { v = s.eval([]row.Value{instant(now), at}) })
	return v
}

// drawTime returns a time near the end of a month or a change of an offset.
func drawTime(r *rand.Rand) int64 {
	days := []string{"2027-03-28", "2027-10-31", "2028-02-29", "2027-03-14", "2027-04-04", "2027-11-07", "2027-12-31"}
	day, _ := time.Parse(time.DateOnly, days[r.IntN(len(days))])
	return day.UnixMicro() + drawDistance(r)
}

func drawDistance(r *rand.Rand) int64 {
	days := []int64{0, 0, 0, 1, -1, 7, -7, 28, -28, 30, -30, 31, -31, 90, -90, 365, -365}
	return days[r.IntN(len(days))]*row.Day + (r.Int64N(33)-16)*15*row.Minute +
		[]int64{0, 1, -1, r.Int64N(row.Minute), r.Int64N(row.Day)}[r.IntN(5)]
}

// TestNoChangeIsMissed computes each expression at many times before its predicted change.
func TestNoChangeIsMissed(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, name := range []string{"UTC", "Europe/Berlin", "Australia/Lord_Howe", "America/Santiago"} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range slices.Concat(bounds, steps, continuous) {
			s := newSubject(text, zone)
			for i := range long.Cases(100, 400, 10_000) {
				now := drawTime(r)
				at := instant(now + drawDistance(r))
				if odd := []row.Value{{}, instant(math.MaxInt64), instant(math.MinInt64)}; i < len(odd) {
					at = odd[i]
				}
				stays, want := min(s.Stays([]row.Value{instant(now), at}), 3000*row.Day), s.valueAt(now, at)
				for try, later := 0, stays-1; try < 20; try, later = try+1, r.Int64N(stays)>>r.IntN(try+1) {
					if got := s.valueAt(now+later, at); got != want {
						t.Fatalf("%s in %s, for %v: %v after %d µs, but %v was to stay for %d",
							text, name, row.Of(instant(now), at), row.Of(got), later, row.Of(want), stays)
					}
				}
			}
		}
	}
}

// TestBoundsCostFewVisits follows a row through the years, with a commit each second.
func TestBoundsCostFewVisits(t *testing.T) {
	zone, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	at := instant(time.Date(2027, 6, 15, 10, 20, 30, 0, zone).UnixMicro())
	for _, text := range bounds {
		s, now := newSubject(text, zone), at.N-1000*row.Day
		for visits := 0; ; visits++ {
			stays := s.Stays([]row.Value{instant(now), at})
			if stays == math.MaxInt64 {
				break
			}
			if visits > 25 {
				t.Errorf("%s: the row is still visited at %v", text, row.Of(instant(now)))
				break
			}
			now += stays + row.Second
		}
	}
}

func TestIsContinuous(t *testing.T) {
	for _, text := range slices.Concat(bounds, steps, continuous) {
		if got := motion.IsContinuous(newSubject(text, time.UTC).e); got != slices.Contains(continuous, text) {
			t.Errorf("IsContinuous(%s) = %v", text, got)
		}
	}
}
