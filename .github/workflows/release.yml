# A tag such as v0.1.0 publishes that version. The tagged commit must have it as a heading of CHANGELOG.md.
# The maintainer also pushes the tags of the Go modules; see CONTRIBUTING.md. This workflow cannot, because GitHub refuses
# a tag from its token if the workflows have changed since the tagged commit.
#
# Secrets: CENTRAL_USERNAME and CENTRAL_PASSWORD are a user token of central.sonatype.com. GPG_KEY is the output of
# `gpg --armor --export-secret-keys`, and GPG_PASSPHRASE its passphrase.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  REGISTRY: ghcr.io/holdfast-dev

jobs:
  tags:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # with all tags
      - run: .github/release check-tags "${GITHUB_REF_NAME#v}"

  test:
    needs: tags
    uses: ./.github/workflows/build.yml

  # The draft collects the files of both architectures.
  draft:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: |
          .github/release notes "${GITHUB_REF_NAME#v}" >notes.md
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file notes.md \
            --prerelease=${{ contains(github.ref_name, '-') }}
        env:
          GH_TOKEN: ${{ github.token }}

  build:
    needs: draft
    strategy:
      matrix:
        include:
          - {runner: ubuntu-24.04, architecture: amd64, files: "*"}
          - {runner: ubuntu-24.04-arm, architecture: arm64, files: "*.tar"}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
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
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: .github/build-release "${GITHUB_REF_NAME#v}" target/release
      - run: gh release upload "$GITHUB_REF_NAME" --clobber target/release/${{ matrix.files }}
        env:
          GH_TOKEN: ${{ github.token }}
      - name: Push the images of the release
        run: |
          for name in operator sidecar local run; do
            image=$REGISTRY/$name:${GITHUB_REF_NAME#v}
            docker load --input target/release/holdfast-"$name"-*.tar
            docker tag "$image" "$image-${{ matrix.architecture }}"
            docker push "$image-${{ matrix.architecture }}"
          done

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      id-token: write # for cosign, which signs as this workflow
      packages: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: .github/release set-version "${GITHUB_REF_NAME#v}"
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - name: Join and sign the images, and attest their SBOM
        run: |
          for name in operator sidecar local; do
            image=$(.github/release join "$REGISTRY/$name")
            docker cp "$(docker create "$image"):/usr/share/sbom/holdfast-$name.cdx.json" sbom.json
            cosign sign --yes "$image"
            cosign attest --yes --type cyclonedx --predicate sbom.json "$image"
          done
          image=$(.github/release join "$REGISTRY/run")
          cosign sign --yes "$image"
      - name: Push and sign the chart
        run: |
          chart=$(.github/release chart "$REGISTRY")
          cosign sign --yes "$chart"

  # A new package on GHCR may be private. This job has no login, like a user. Make the packages public, and run it again.
  pull:
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions: {}
    steps:
      - name: Pull the images and the chart without a login
        run: |
          for name in operator sidecar local run; do
            docker pull "$REGISTRY/$name:${GITHUB_REF_NAME#v}"
          done
          helm pull "oci://$REGISTRY/charts/holdfast" --version "${GITHUB_REF_NAME#v}"

  library:
    needs: pull # Maven Central deletes nothing, so this comes after all that can fail
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-java@d1374f8ac74474200d16ef8ecee22c7ae7a51880 # v6.3.0
        with:
          distribution: temurin
          java-version: 25
          server-id: central
          server-username-env-var: CENTRAL_USERNAME
          server-password-env-var: CENTRAL_PASSWORD
      - name: Use the Maven of the wrapper, because the runner's is too old
        run: |
          ./mvnw --version | sed -n 's|^Maven home: \(.*\)|\1/bin|p' >>"$GITHUB_PATH"
      - run: .github/release set-version "${GITHUB_REF_NAME#v}"
      - run: .github/release library
        env:
          CENTRAL_USERNAME: ${{ secrets.CENTRAL_USERNAME }}
          CENTRAL_PASSWORD: ${{ secrets.CENTRAL_PASSWORD }}
          MAVEN_GPG_KEY: ${{ secrets.GPG_KEY }}
          MAVEN_GPG_PASSPHRASE: ${{ secrets.GPG_PASSPHRASE }}

  release:
    needs: library
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: |
          gh release download "$GITHUB_REF_NAME" --dir target/release
          .github/release checksums target/release
          gh release upload "$GITHUB_REF_NAME" --clobber target/release/checksums.txt
          gh release edit "$GITHUB_REF_NAME" --draft=false
        env:
          GH_TOKEN: ${{ github.token }}
