#!/usr/bin/env bash
# Docker Compose, whose parser checks the Compose files of the manual. That takes no Docker engine.
#
#   compose.sh DIR   install it in DIR once, and print the path of the program for $DOCKER_COMPOSE
#
# It needs micromamba, which installs it from conda-forge.
set -euo pipefail
package=docker-compose=5
dir=${1:?a directory}
mkdir -p "$dir" && cd "$dir"

if [[ $(cat version 2>/dev/null) != "$package" ]]; then
	rm -rf programs
	micromamba create -q -y -p "$PWD/programs" -c conda-forge "$package" >&2
	echo "$package" >version
fi
echo "$PWD/programs/bin/docker-compose"
