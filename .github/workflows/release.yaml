# Pushing the tag vVERSION publishes a release with the archive, the package and the images, for
# x86-64 and arm64. Those for x86-64 include the kernel for --virtual, whose source is a separate
# file of the release. The manual goes to GitHub Pages, whose source must be set to "GitHub Actions",
# and whose environment must allow these tags.
name: release
on:
  push: {tags: ["v*"]}
permissions: {contents: read}
jobs:
  ci:
    uses: ./.github/workflows/ci.yaml
  build:
    strategy:
      matrix:
        include:
          - {runner: ubuntu-24.04, machine: x86_64, virtual: true}
          - {runner: ubuntu-24.04-arm, machine: aarch64, virtual: false}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with: {persist-credentials: false}
      - name: Build the files
        env:
          MACHINE: ${{ matrix.machine }}
          VIRTUAL: ${{ matrix.virtual }}
        run: |
          docker build --file .ci/Dockerfile --target release --output build/release \
            --build-arg "VIRTUAL=$VIRTUAL" --build-arg "COMMIT=$(git rev-parse --short=12 HEAD)" .
          cd build/release
          if [ ! -f "sever-${GITHUB_REF_NAME#v}-$MACHINE.tar.gz" ]; then
            echo '::error::The tag does not match the version in proxy/base/version.h.'
            exit 1
          fi
          for name in sever severd; do mv "$name-image.tar" "$name-image-$MACHINE.tar"; done
          for file in *.deb *.tar; do sha256sum "$file" >"$file.sha256"; done
      - uses: actions/upload-artifact@v6
        with:
          name: release-${{ matrix.machine }}
          path: build/release
          compression-level: 0
          if-no-files-found: error
  publish:
    needs: [ci, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions: {contents: write}
    steps:
      - uses: actions/checkout@v6
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v7
        with: {pattern: release-*, merge-multiple: true, path: build/release}
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes build/release/*
  manual:
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions: {contents: read, pages: write, id-token: write}
    environment: {name: github-pages, url: "${{ steps.pages.outputs.page_url }}"}
    steps:
      - uses: actions/checkout@v6
        with: {persist-credentials: false}
      - name: Build the site with Debian's MkDocs
        run: >-
          docker run --rm --volume "$PWD:/sever" --workdir /sever debian:12
          sh -c 'apt-get update -qq && apt-get install -qq -y make && make manual'
      - uses: actions/upload-pages-artifact@v4
        with: {path: build/manual}
      - uses: actions/deploy-pages@v4
        id: pages
