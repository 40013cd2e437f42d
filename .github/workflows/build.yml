name: Build

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *" # with the campaigns
  workflow_call: # before a release

permissions:
  contents: read

jobs:
  # Lists the jobs of the matrix below: "none" for the base checks, and one job for each slice of the slow tests.
  # A change gets all slices that it touches. A release gets all slices, and the nightly run also gets the campaign.
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      slices: ${{ steps.plan.outputs.slices }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
      - id: plan
        env:
          HOLDFAST_CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        run: |
          if [[ $GITHUB_EVENT_NAME == schedule ]]; then
            slices=campaign,$(.ci/slice --all)
          elif [[ $GITHUB_REF_TYPE == tag ]]; then
            slices=$(.ci/slice --all)
          else
            slices=$(.ci/slice --touched)
          fi
          echo "slices=$(jq -cn --arg slices "$slices" '["none"] + ($slices | split(","))')" >>"$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.slice == 'none' && 'base checks' || matrix.slice }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        slice: ${{ fromJSON(needs.plan.outputs.slices) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # A test builds the last release.
      - uses: actions/setup-java@d1374f8ac74474200d16ef8ecee22c7ae7a51880 # v6.3.0
        with:
          distribution: temurin
          java-version: 25
      - name: Use the Maven of the wrapper, because the runner's is too old
        run: |
          ./mvnw --version | sed -n 's|^Maven home: \(.*\)|\1/bin|p' >>"$GITHUB_PATH"
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: stable # The runner's own Go gets no security fixes.
          check-latest: true
          cache: false
      - name: Install Python and Node, because the runner's are too old
        run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/languages" --override-channels --channel conda-forge python=3.15 nodejs=26
          echo "$RUNNER_TEMP/languages/bin" >>"$GITHUB_PATH"
      # MariaDB's package would remove the runner's MySQL later. Without that one, .ci/programs takes MySQL from conda-forge.
      - run: sudo apt-get purge --yes 'mysql-server*'
      # The cluster needs root.
      - run: sudo --preserve-env=CI,HOLDFAST_CI_NIGHTLY,HOLDFAST_CI_SLICE,JAVA_HOME env "PATH=$PATH:$CONDA/condabin" .ci/run ${OPTION:+"$OPTION"}
        env:
          HOLDFAST_CI_NIGHTLY: ${{ github.event_name == 'schedule' && 'true' || '' }}
          HOLDFAST_CI_SLICE: ${{ matrix.slice }}
          OPTION: ${{ matrix.slice != 'none' && '--slices-only' || '' }}

  # The matrix differs between changes, so a branch protection rule requires this job instead.
  build:
    needs: test
    if: always()
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - run: '[[ $RESULT == success ]]'
        env:
          RESULT: ${{ needs.test.result }}

  # Without root, the gate starts K3s with Testcontainers. These classes need only one machine.
  k3s:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-java@d1374f8ac74474200d16ef8ecee22c7ae7a51880 # v6.3.0
        with:
          distribution: temurin
          java-version: 25
      - name: Use the Maven of the wrapper, because the runner's is too old
        run: |
          ./mvnw --version | sed -n 's|^Maven home: \(.*\)|\1/bin|p' >>"$GITHUB_PATH"
      - run: e2e/gate KeyedMutexE2eTest,ReadinessGateE2eTest,SharedMemoryE2eTest
      - name: Check that no test was skipped
        run: "! grep -rE '^ *<skipped' e2e/target/gate"
