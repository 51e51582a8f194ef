# Pushing the tag vVERSION publishes a release with the archive, the package and the images.
# They include the kernel for --virtual, whose source is a separate file of the release.
name: release
on:
  push: {tags: ["v*"]}
permissions: {contents: read}
jobs:
  ci:
    uses: ./.github/workflows/ci.yaml
  release:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions: {contents: write}
    steps:
      - uses: actions/checkout@v6
        with: {persist-credentials: false}
      - name: Build the files
        run: |
          docker build --file .ci/Dockerfile --target release --output build/release \
            --build-arg VIRTUAL=true --build-arg "COMMIT=$(git rev-parse --short=12 HEAD)" .
          cd build/release
          if [ ! -f "sever-${GITHUB_REF_NAME#v}-x86_64.tar.gz" ]; then
            echo '::error::The tag does not match the version in proxy/base/version.h.'
            exit 1
          fi
          for file in *.deb *.tar; do sha256sum "$file" >"$file.sha256"; done
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes build/release/*
