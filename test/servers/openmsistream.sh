#!/usr/bin/env bash
# OpenMSIStream, whose programs exchange files with ours in tests.
#
#   openmsistream.sh DIR   install it in DIR once, and print DIR for $OPENMSISTREAM
#
# It needs Python 3.15 with the module venv. Its license is the GPL: tests run it, and nothing is copied from it.
set -euo pipefail
version=1.8.8
dir=${1:?a directory}

if [[ $(cat "$dir/version" 2>/dev/null) != "$version" ]]; then
	rm -rf "$dir"
	python3 -m venv "$dir" >&2
	"$dir/bin/pip" install --quiet --disable-pip-version-check "openmsistream==$version" >&2
	echo "$version" >"$dir/version"
fi
cd "$dir" && pwd
