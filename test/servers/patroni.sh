#!/usr/bin/env bash
# Patroni and etcd, of which test/failover starts a cluster on the loopback interface.
#
#   patroni.sh DIR   install them once, and print the directory of their programs, for PATRONI_PROGRAMS
#
# It needs micromamba, which installs etcd and Python from conda-forge. Patroni runs as the owner of PostgreSQL's data,
# which for root is nobody. Root's programs are therefore in /var/cache/flyball, as in postgres.sh.
set -euo pipefail
packages=('patroni[etcd3]==4.1.6' 'psycopg[binary]==3.3.11')
dir=${1:?a directory}
((EUID != 0)) || dir=/var/cache/flyball/patroni
umask 022
mkdir -p "$dir" && cd "$dir"

if [[ $(cat version 2>/dev/null) != "${packages[*]}" ]]; then
	rm -rf conda venv
	micromamba create -q -y -p "$PWD/conda" -c conda-forge etcd python=3.15 >&2
	conda/bin/python -m venv venv >&2
	venv/bin/pip install --quiet --disable-pip-version-check "${packages[@]}" >&2
	ln -s "$PWD/conda/bin/etcd" venv/bin/
	echo "${packages[*]}" >version
fi
echo "$PWD/venv/bin"
