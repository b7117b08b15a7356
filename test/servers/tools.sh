#!/usr/bin/env bash
# Django, Alembic and dbt, which the tests of flyball-sql keep run against a database with kept views.
#
#   tools.sh DIR   install them once, and print the directory of their programs, for TOOLS_PROGRAMS
#
# It needs micromamba, which installs Python from conda-forge. Only wheels are installed, so no package runs a build.
# That rules out dbt-core 1.12, whose parser has no wheel on PyPI, and 1.11 does not start on Python 3.14 or later.
# The tests switch off dbt's telemetry.
set -euo pipefail
packages=(django==6.1.4 alembic==1.21.0 sqlalchemy==2.1.11 'psycopg[binary]==3.3.11' dbt-core==1.11.17
	dbt-postgres==1.11.0)
dir=${1:?a directory}
mkdir -p "$dir" && cd "$dir"

if [[ $(cat version 2>/dev/null) != "${packages[*]}" ]]; then
	rm -rf conda venv
	micromamba create -q -y -p "$PWD/conda" -c conda-forge python=3.13 >&2
	conda/bin/python -m venv venv >&2
	venv/bin/pip install --quiet --disable-pip-version-check --only-binary :all: "${packages[@]}" >&2
	echo "${packages[*]}" >version
fi
echo "$PWD/venv/bin"
