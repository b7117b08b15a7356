package large

import "testing"

func TestPeakTracker(t *testing.T) {
	tests := []struct {
		name    string
		samples []resident
		want    int64
	}{
		{"small executable", []resident{{150, 30, 150}}, 150},
		{"reclaimed after the peak", []resident{{185, 65, 185}, {130, 10, 185}}, 160},
		{"heap grows into reclaimed pages", []resident{{185, 65, 185}, {180, 10, 185}}, 180},
		{"peak between samples", []resident{{100, 65, 100}, {100, 10, 300}}, 275},
		{"process has ended", []resident{{150, 30, 150}, {}}, 150},
	}
	for _, test := range tests {
		tracker := peakTracker{maxMapped: 40}
		for _, sample := range test.samples {
			tracker.add(sample)
		}
		if tracker.peak != test.want {
			t.Errorf("%s: got a peak of %d, want %d", test.name, tracker.peak, test.want)
		}
	}
}
