name: Set up
description: Installs the programs that tests with servers and processes need.
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version: "1.27"
        cache: false # root has its own
    - uses: actions/setup-node@v5
      with:
        node-version: 26
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: "25"
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - run: sudo apt-get update -qq && sudo apt-get install -qq --no-install-recommends haproxy mariadb-client-core mariadb-server-core nginx pgbouncer qemu-user strace
      shell: bash
