#!/usr/bin/env bash
# The Python packages of Standard Webhooks, Stripe and Slack, against which tests check signatures, and requests.
#
#   webhooks.sh DIR   install them in DIR once, and print DIR for $WEBHOOKS_PYTHON
#
# It needs Python 3.15 with the module venv.
set -euo pipefail
packages=(standardwebhooks==1.4.2 requests==2.34.2 stripe==17.2.0 slack_sdk==3.53.1)
dir=${1:?a directory}

if [[ $(cat "$dir/version" 2>/dev/null) != "${packages[*]}" ]]; then
	rm -rf "$dir"
	python3 -m venv "$dir" >&2
	"$dir/bin/pip" install --quiet --no-compile --disable-pip-version-check "${packages[@]}" >&2
	echo "${packages[*]}" >"$dir/version"
fi
cd "$dir" && pwd
