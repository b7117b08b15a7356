#!/usr/bin/env bash
# Polars and DuckDB, with which the example flights is compared.
#
#   polars.sh DIR   install them in DIR once, and print DIR
#
# It needs Python 3.15 with the module venv.
set -euo pipefail
packages=(polars==2.2.0 duckdb==2.0.1)
dir=${1:?a directory}

if [[ $(cat "$dir/version" 2>/dev/null) != "${packages[*]}" ]]; then
	rm -rf "$dir"
	python3 -m venv "$dir" >&2
	"$dir/bin/pip" install --quiet --disable-pip-version-check "${packages[@]}" >&2
	echo "${packages[*]}" >"$dir/version"
fi
cd "$dir" && pwd
