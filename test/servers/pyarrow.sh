#!/usr/bin/env bash
# pyarrow and DuckDB, which exchange Parquet files with our format in tests.
#
#   pyarrow.sh DIR   install them in DIR once, and print DIR for $PYARROW_PYTHON
#
# It needs Python 3.15 with the module venv.
set -euo pipefail
packages=(pyarrow==27.0.0 duckdb==2.0.1)
dir=${1:?a directory}

if [[ $(cat "$dir/version" 2>/dev/null) != "${packages[*]}" ]]; then
	rm -rf "$dir"
	python3 -m venv "$dir" >&2
	"$dir/bin/pip" install --quiet --no-compile --disable-pip-version-check "${packages[@]}" >&2
	echo "${packages[*]}" >"$dir/version"
fi
cd "$dir" && pwd
