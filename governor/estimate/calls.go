package estimate

import (
	"math"
	"math/bits"
	"time"
)

const (
	// CallTime is the time that a call of a step should take, unless its fixed cost is higher. A barrier and a stop
	// wait for the end of a call.
	CallTime = 100 * time.Millisecond
	// MaxCall is the largest number of records in a call.
	MaxCall = 512

	// surprise is the factor by which a call must miss its prediction for the model to begin again.
	surprise = 4
	// A smaller miss is a change of the step if its logarithm exceeds minChange and three times the noise, which is
	// firstNoise until it has been measured.
	minChange, firstNoise = 0.15, 0.1
	// classWeight is the number of calls that the mean of a class follows.
	classWeight = 4
	// maxProbeGap is the largest number of calls from one probe to the next.
	maxProbeGap = 32
	// Of calls that are shorter than quickCall as predicted, the model skips quickSkips in a row to save CPU time.
	quickCall  = 400 * time.Microsecond
	quickSkips = 15
)

// Calls models the time for a call of a step as a fixed cost and a cost for each record, and chooses the number of
// records in a call. The zero value knows nothing, and chooses one.
//
// Calls of one size cannot tell a slow request from slow records. So the model keeps a mean for each class of sizes,
// from one power of two to the next, and fits a line to these. The size grows until the line says that calls are long
// enough. From then on a probe of another size keeps the line true. A step may get slower as a whole, so a change from
// one call of a class to the next applies to all classes; only a change of size says something about the slope.
type Calls struct {
	classes     [10]callClass
	fixed, each float64 // seconds
	size        int     // that the line asks for
	next        int     // size of the next call: size, or that of a probe
	moreNoise   float64 // mean miss of the line, less firstNoise
	last        int     // class of the latest call
	isGrowing   bool
	gap, due    int // calls between two probes, and until the next one
	skips       int // quick calls until the next one counts
}

// A callClass has the means of some calls.
type callClass struct{ weight, records, seconds float64 }

// KnownCalls returns a model that begins with the costs of an earlier one.
func KnownCalls(fixed, each time.Duration) (c Calls) {
	for range 2 * len(c.classes) {
		c.Observe(c.Size(), fixed+time.Duration(c.Size())*each)
	}
	c.next, c.isGrowing = c.size, false
	for i := range c.classes { // the first real calls outweigh these
		c.classes[i].weight = min(c.classes[i].weight, 1)
	}
	return c
}

// IsKnown reports whether the model has a call.
func (c *Calls) IsKnown() bool { return c.size > 0 }

// IsGrowing reports whether the latest call was full, and the next may be much larger.
func (c *Calls) IsGrowing() bool { return c.isGrowing }

// Size returns the number of records that the next call should have at most.
func (c *Calls) Size() int { return max(1, c.next) }

// Cost returns the fixed cost of a call, and the cost of a record.
func (c *Calls) Cost() (fixed, each time.Duration) { return FromSeconds(c.fixed), FromSeconds(c.each) }

// MinSize returns the number of records that cost as much as the call itself, if that is slow. Fewer records would
// hardly shorten a call. It returns 0 for other steps.
func (c *Calls) MinSize() int {
	if 2*c.fixed < CallTime.Seconds()/10 {
		return 0
	}
	return int(min(float64(c.Size()), c.fixed/c.each))
}

// Observe adds a call with some records, at least one.
func (c *Calls) Observe(records int, took time.Duration) {
	if c.skips > 0 && took < quickCall {
		c.skips--
		return
	}
	n, t := float64(records), took.Seconds()
	predicted := c.fixed + n*c.each
	if max(t, predicted) > CallTime.Seconds() && c.size > 0 && (t > surprise*predicted || t*surprise < predicted) {
		// It may have been a single stall, so the call is not kept. If not, records may have become slow.
		*c = Calls{each: t / n, next: max(1, min(records, int(n*CallTime.Seconds()/t)))}
		return
	}

	class := min(bits.Len(uint(records)), len(c.classes)) - 1
	if c.size > 0 && max(t, predicted) > CallTime.Seconds()/4 {
		c.checkLine(class, math.Abs(math.Log(t/predicted)))
	}
	c.add(class, n, t)
	largest, isLine := c.fit()
	want := min(2*largest, MaxCall)
	switch target := max(CallTime.Seconds(), 2*c.fixed); {
	case isLine:
		want = min(4*largest, MaxCall, (target-c.fixed)/c.each)
	case records > 1 && t > 2*target:
		want = n / 2
	}
	// A step that is clearly fast need not get a full call first. Its senders may wait for it to ask for more.
	want = max(want, min(4*float64(c.size), MaxCall, CallTime.Seconds()/10*n/t))
	c.isGrowing = records >= c.Size() && want >= 2*n
	c.choose(max(1, int(want)), t > CallTime.Seconds()/2)
	c.skips = 0
	if c.size == MaxCall && !c.isGrowing && c.fixed+MaxCall*c.each < quickCall.Seconds() {
		c.skips = quickSkips
	}
}

// checkLine takes the logarithm of the factor by which the line has missed a call. If noise does not explain that, the
// step has changed, and the model forgets all but the call before, if that has another size. Old classes would hold the
// line for ever, because their sizes are no longer chosen.
func (c *Calls) checkLine(class int, miss float64) {
	noise := firstNoise + c.moreNoise
	limit := minChange + 3*noise
	if class == c.last {
		c.moreNoise += (min(miss, limit) - noise) / 16
	}
	if miss <= limit {
		return
	}
	before := c.classes[c.last]
	clear(c.classes[:])
	if class != c.last {
		c.classes[c.last] = before
	}
	c.gap, c.due = 2, 2
}

// add adds a call to its class. A change within a class applies to the others, unless the step is noisy: the classes
// that are not in use would then take a random walk, and give the line a false slope.
func (c *Calls) add(class int, records, seconds float64) {
	k := &c.classes[class]
	if class == c.last && k.weight > 0 && c.moreNoise <= 0 {
		expected := k.seconds + (records-k.records)*c.each
		if expected > 0 {
			factor := 1 + (seconds/expected-1)/min(k.weight+1, classWeight)
			for i := range c.classes {
				if i != class {
					c.classes[i].seconds *= min(factor, surprise)
				}
			}
		}
	}
	k.weight = min(k.weight+1, classWeight)
	k.records += (records - k.records) / k.weight
	k.seconds += (seconds - k.seconds) / k.weight
	c.last = class
}

// fit fits the line to the classes by least squares of relative errors. It returns the largest size that is known, and
// whether the sizes differ enough for a slope. If not, all time counts as that of records.
func (c *Calls) fit() (largest float64, isLine bool) {
	const blur = 0.01 // seconds; clocks and schedulers blur shorter times
	var w, x, y, xx, xy, smallest float64
	for _, k := range c.classes {
		if k.weight == 0 {
			continue
		}
		if smallest == 0 {
			smallest = k.records
		}
		largest = k.records
		v := k.weight / ((k.seconds + blur) * (k.seconds + blur))
		w, x, y = w+v, x+v*k.records, y+v*k.seconds
		xx, xy = xx+v*k.records*k.records, xy+v*k.records*k.seconds
	}

	isLine = largest >= 1.5*smallest
	c.fixed, c.each = 0, xy/xx
	if isLine {
		each := max(0, (w*xy-x*y)/(w*xx-x*x))
		if fixed := (y - each*x) / w; fixed > 0 {
			c.fixed, c.each = fixed, each
		}
	}
	return largest, isLine
}

// choose sets the size that the line asks for, and that of the next call. Only a slow step is worth a probe.
func (c *Calls) choose(size int, isSlow bool) {
	if 2*size < c.size || size > 2*c.size-1 {
		c.gap = min(2+size/16, maxProbeGap) // a probe of a large call costs more, and is less needed
		c.due = c.gap
	}
	c.size, c.next = size, size
	if c.due > 0 || !isSlow {
		c.due = max(0, c.due-1)
		return
	}
	c.gap = min(2*c.gap, maxProbeGap)
	c.due, c.next = c.gap, 2*size
	if c.next > MaxCall {
		c.next = size / 2
	}
}
