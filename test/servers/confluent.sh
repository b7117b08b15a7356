#!/usr/bin/env bash
# Confluent's Python serializers, which exchange Avro and protobuf with our formats in tests.
#
#   confluent.sh DIR   install them in DIR once, and print DIR for $CONFLUENT_PYTHON
#
# It needs Python 3.15 with the module venv.
set -euo pipefail
version=2.16.2
dir=${1:?a directory}

if [[ $(cat "$dir/version" 2>/dev/null) != "$version" ]]; then
	rm -rf "$dir"
	python3 -m venv "$dir" >&2
	"$dir/bin/pip" install --quiet --no-compile --disable-pip-version-check "confluent-kafka[avro,protobuf]==$version" >&2
	echo "$version" >"$dir/version"
fi
cd "$dir" && pwd
