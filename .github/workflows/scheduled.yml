# The searches that are too long for each change. This workflow has not been run. See docs/internals/seeds.md.
name: Scheduled tests

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  fresh:
    runs-on: ubuntu-latest
    container: node:26-bookworm
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: apt-get update && apt-get install -y --no-install-recommends postgresql
      - run: npm ci
      - run: npm run test:fresh -- 60

  long:
    uses: ./.github/workflows/test.yml
    with:
      long: true
