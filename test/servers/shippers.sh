#!/usr/bin/env bash
# Programs that send to the HTTP source with their default formats: the exporter otlphttp of the OpenTelemetry
# collector, as the program exporter.go, and Prometheus.
#
#   shippers.sh DIR   install them in DIR once, and print DIR for $SHIPPERS
#
# It needs micromamba, which installs Prometheus from conda-forge.
set -euo pipefail
exporter=go.opentelemetry.io/collector/exporter/otlphttpexporter@v0.165.0
dir=${1:?a directory}
source=$(dirname "${BASH_SOURCE[0]}")/testdata/exporter.go
version="$exporter $(cksum <"$source")"

if [[ $(cat "$dir/version" 2>/dev/null) != "$version" ]]; then
	rm -rf "$dir"
	mkdir -p "$dir/source"
	cp "$source" "$dir/source"
	(cd "$dir/source" && go mod init exporter && go get "$exporter" && go build -mod=mod -o ../exporter .) >&2
	micromamba create -q -y -p "$(cd "$dir" && pwd)/programs" -c conda-forge prometheus >&2
	echo "$version" >"$dir/version"
fi
cd "$dir" && pwd
