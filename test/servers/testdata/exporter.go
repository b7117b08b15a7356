// Exporter sends the lines of its input as logs to a URL, through the exporter otlphttp of the OpenTelemetry collector
// in its default configuration. It has no telemetry of its own, and ends when the exporter's queue is empty.
package main

import (
	"bufio"
	"context"
	"log"
	"os"

	"go.opentelemetry.io/collector/component"
	"go.opentelemetry.io/collector/exporter"
	"go.opentelemetry.io/collector/exporter/otlphttpexporter"
	"go.opentelemetry.io/collector/pdata/pcommon"
	"go.opentelemetry.io/collector/pdata/plog"
	metrics "go.opentelemetry.io/otel/metric/noop"
	traces "go.opentelemetry.io/otel/trace/noop"
	"go.uber.org/zap"
)

type host struct{}

func (host) GetExtensions() map[component.ID]component.Component { return nil }

func main() {
	ctx, factory := context.Background(), otlphttpexporter.NewFactory()
	config := factory.CreateDefaultConfig().(*otlphttpexporter.Config)
	config.ClientConfig.Endpoint = os.Args[1]
	e, err := factory.CreateLogs(ctx, exporter.Settings{
		ID: component.NewID(factory.Type()),
		TelemetrySettings: component.TelemetrySettings{
			Logger: zap.NewExample(zap.IncreaseLevel(zap.WarnLevel)), Resource: pcommon.NewResource(),
			MeterProvider: metrics.NewMeterProvider(), TracerProvider: traces.NewTracerProvider(),
		},
	}, config)
	must(err)
	must(e.Start(ctx, host{}))

	logs := plog.NewLogs()
	records := logs.ResourceLogs().AppendEmpty().ScopeLogs().AppendEmpty().LogRecords()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		records.AppendEmpty().Body().SetStr(lines.Text())
	}
	must(e.ConsumeLogs(ctx, logs))
	must(e.Shutdown(ctx))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
