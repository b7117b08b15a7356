package report

import (
	"cmp"
	"runtime"
	"runtime/debug"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// A Build has the versions of a program. Unknown ones are empty.
type Build struct {
	Program, Version string // path and version of the main module
	Flyball, Go      string
}

// ThisBuild returns the versions of the program that runs.
var ThisBuild = sync.OnceValue(func() Build {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Build{Go: runtime.Version()}
	}
	b := Build{info.Main.Path, cmp.Or(info.Main.Version, "(devel)"), info.Main.Version, info.GoVersion}
	for _, m := range info.Deps {
		if m.Path == "github.com/flyball-stream/flyball" {
			b.Flyball = m.Version
		}
	}
	return b
})

// BuildInfo returns the collector of the metric with the versions of the program.
func BuildInfo() prometheus.Collector {
	b := ThisBuild()
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "flyball_build_info", Help: "1, with the versions of Flyball, of Go and of the program.",
		ConstLabels: prometheus.Labels{
			"version": b.Flyball, "goversion": b.Go, "program": b.Program, "program_version": b.Version,
		},
	}, func() float64 { return 1 })
}
