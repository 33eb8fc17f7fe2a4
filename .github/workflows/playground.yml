# Publishes the playground on GitHub Pages, for a release or by hand. It needs two settings of the repository:
# - Pages: the source is GitHub Actions.
# - Environments, github-pages: a deployment rule for the tags `v*`. By default, only the default branch may deploy.
name: playground
on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: pages

jobs:
  publish:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      pages: write
      id-token: write
      contents: read
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/checkout@v5
      - uses: Swatinem/rust-cache@v2.9.1
      - run: make playground
      - uses: actions/upload-pages-artifact@v4
        with:
          path: target/playground
      - id: deployment
        uses: actions/deploy-pages@v4
