# For a tag vX.Y.Z: runs the checks that hosted runners can, then attaches to a GitHub release the npm package, the image for
# amd64 and arm64 as an OCI archive, the Helm chart and the rendered controller. The whole release check needs idle machines
# and a prepared cluster, so run it before you tag: see docs/internals/release-check.md. Further targets are opt-in:
#   images   variable IMAGE (REGISTRY/OWNER/NAME; the second image is NAME-keepalived), secrets IMAGE_USERNAME and IMAGE_PASSWORD
#   npm      variable PUBLISH_TO_NPM=true, and this workflow as the package's trusted publisher
name: release
on:
  push:
    tags: ['v*']
permissions:
  contents: read
jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
      - name: The tag matches package.json
        run: test "$GITHUB_REF_NAME" = "v$(jq -r .version package.json)"
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - name: The tag says that the whole release check passed for this source
        run: |
          npm ci
          line="Release-check: $(npm run --silent release-check -- --source)"
          # The checkout may lack the tag's message.
          git fetch --force origin "$GITHUB_REF:$GITHUB_REF"
          git tag --list --format='%(contents)' "$GITHUB_REF_NAME" | grep -Fx "$line" ||
            { echo "::error::Run npm run release-check on this commit, and add its last line to the tag's message."; exit 1; }
  test:
    needs: version
    uses: ./.github/workflows/ci.yml
  cluster:
    needs: version
    uses: ./.github/workflows/cluster.yml
  release-check:
    needs: version
    uses: ./.github/workflows/release-check.yml
  mutants:
    needs: version
    uses: ./.github/workflows/mutants.yml
  audit:
    needs: version
    uses: ./.github/workflows/audit.yml
  image:
    needs: [test, cluster, release-check, mutants, audit]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    env:
      IMAGE: ${{ vars.IMAGE }}
    steps:
      - uses: actions/checkout@v5
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - if: vars.IMAGE != ''
        env:
          USERNAME: ${{ secrets.IMAGE_USERNAME }}
          PASSWORD: ${{ secrets.IMAGE_PASSWORD }}
        run: printenv PASSWORD | docker login "${IMAGE%%/*}" --username "$USERNAME" --password-stdin
      - name: Build for amd64 and arm64, and push if IMAGE is set
        run: >-
          docker buildx build --platform linux/amd64,linux/arm64 ${IMAGE:+--output type=registry}
          --output "type=oci,dest=$RUNNER_TEMP/holdfast-image-${GITHUB_REF_NAME#v}.tar"
          --tag "${IMAGE:-holdfast}:${GITHUB_REF_NAME#v}"
          --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
          --label "org.opencontainers.image.revision=$GITHUB_SHA" .
      - uses: actions/upload-artifact@v4
        with:
          name: image
          path: ${{ runner.temp }}/holdfast-image-*.tar
          if-no-files-found: error
      - name: Build the keepalived image, and push if IMAGE is set
        run: >-
          docker buildx build --platform linux/amd64,linux/arm64 ${IMAGE:+--push} --target keepalived
          --tag "${IMAGE:-holdfast}-keepalived:${GITHUB_REF_NAME#v}"
          --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
          --label "org.opencontainers.image.revision=$GITHUB_SHA" .
  package:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
      id-token: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      # npm's provenance check needs the repository in package.json.
      - run: npm ci && npm pkg set "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git" && npm pack
      - uses: azure/setup-helm@v4
      - env:
          IMAGE: ${{ vars.IMAGE }}
        run: packaging/package-chart.sh "${IMAGE:-holdfast}:${GITHUB_REF_NAME#v}" "$RUNNER_TEMP/assets"
      - uses: actions/download-artifact@v5
        with:
          name: image
          path: ${{ runner.temp }}/assets
      - env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" ./holdfast-*.tgz "$RUNNER_TEMP"/assets/* --verify-tag --notes "See CHANGELOG.md."
      - if: vars.PUBLISH_TO_NPM == 'true'
        run: npm publish ./holdfast-*.tgz
