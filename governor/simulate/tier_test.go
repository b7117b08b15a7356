package simulate

import (
	"container/list"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// lruMisses returns the share of random records that miss a real cache.
func lruMisses(keys, capacity int, skew float64) float64 {
	sums, sum := make([]float64, keys), 0.0
	for k := range sums {
		sum += math.Pow(float64(k+1), -skew)
		sums[k] = sum
	}
	const records = 200_000
	random, order, cached, misses := rand.New(rand.NewPCG(1, 2)), list.New(), map[int]*list.Element{}, 0
	for i := range 2 * records {
		k, _ := slices.BinarySearch(sums, random.Float64()*sum)
		if e := cached[k]; e != nil {
			order.MoveToFront(e)
			continue
		}
		cached[k] = order.PushFront(k)
		if order.Len() > capacity {
			delete(cached, order.Remove(order.Back()).(int))
		}
		misses += i / records // the first half warms up
	}
	return float64(misses) / records
}

func TestMissRatio(t *testing.T) {
	long.Gate(t)
	const keys = 10_000
	for _, skew := range []float64{0, 0.6, 1, 1.3} {
		for _, resident := range []float64{0.05, 0.5} {
			got, want := MissRatio(keys, resident, skew), lruMisses(keys, int(resident*keys), skew)
			if math.Abs(got/want-1) > 0.05 {
				t.Errorf("skew %v with %v in memory: got %.4f, and a cache misses %.4f", skew, resident, got, want)
			}
			if found := SkewFor(keys, resident, got); math.Abs(found-skew) > 0.01 {
				t.Errorf("skew %v with %v in memory: its misses give a skew of %v", skew, resident, found)
			}
		}
	}
	for _, n := range []int64{1, 1e15} {
		if got := MissRatio(n, 0.5, MaxSkew); !(got >= 0 && got <= 0.51) {
			t.Errorf("%d keys: got %v", n, got)
		}
	}
}

// TestWaitForLatency compares with fetches of random records, each of which waits once if any of them misses.
func TestWaitForLatency(t *testing.T) {
	const batches, records = 5000, 100
	random := rand.New(rand.NewPCG(1, 2))
	for _, misses := range []float64{0, 0.005, 0.05, 1} {
		waits := 0
		for range batches {
			for fetch := range slices.Chunk(make([]bool, records), FetchRecords) {
				if slices.ContainsFunc(fetch, func(bool) bool { return random.Float64() < misses }) {
					waits++
				}
			}
		}
		got, want := Tier{Latency: Duration(time.Second)}.Wait(records, misses, 1), float64(waits)/batches
		if math.Abs(got-want) > 0.03 {
			t.Errorf("%v misses: waits %.3f times in a batch, want %.3f", misses, got, want)
		}
	}
}

// TestTierLimitsThroughput runs four tasks in which every second record misses.
func TestTierLimitsThroughput(t *testing.T) {
	for _, test := range []struct {
		tier Tier
		want float64 // records per second
	}{
		{Tier{}, 4 / 20e-6},
		{Tier{CPU: 40 * us}, 4 / 40e-6},
		{Tier{Latency: 6400 * us}, 4 / 120e-6},
		{Tier{Latency: 10 * us, Bandwidth: 4096 * 10_000}, 4 / 220e-6}, // a task gets a page in 400 µs
	} {
		stages := []Stage{{Parallelism: 4, Load: Load{Saturated: true}, Record: 20 * us, State: State{Misses: 0.5}}}
		r, err := Run(Spec{Flow: Flow{stages}, Tier: test.tier, Duration: 10 * time.Second, Warmup: 4 * time.Second})
		if err != nil || math.Abs(r.Throughput/test.want-1) > 0.03 {
			t.Errorf("%+v: got %.0f records a second, %v; want %.0f", test.tier, r.Throughput, err, test.want)
		}
	}
}
