name: Glomers
description: Installs Glomers, tests your nodes, and uploads the runs as an artifact if one is not valid.

inputs:
  arguments:
    description: The arguments of glomers, such as `challenge 3c --bin ./my-node`. If empty, Glomers is only installed.
    default: ""
  working-directory:
    description: The directory to run Glomers in.
    default: "."
  version:
    description: The release to use, such as v0.1.0. Defaults to the Action's own.
    default: ""
  repository:
    description: The repository that has the releases. Defaults to the Action's own.
    default: ""
  artifact:
    description: The name of the artifact with the runs. Defaults to a unique name that starts with `glomers-runs`.
    default: ""

runs:
  using: composite
  steps:
    - name: Install Glomers
      shell: bash
      env:
        GH_TOKEN: ${{ github.token }}
        VERSION: ${{ inputs.version }}
        # `github.action_repository` is only correct in `env`, and is empty for a local Action.
        REPOSITORY: ${{ inputs.repository || github.action_repository || github.repository }}
      run: |
        version=${VERSION:-v$(sed -n 's/^version = "\(.*\)"/\1/p' "$GITHUB_ACTION_PATH/Cargo.toml")}
        case $RUNNER_OS-$RUNNER_ARCH in
        Linux-X64) triple=x86_64-unknown-linux-musl ;;
        Linux-ARM64) triple=aarch64-unknown-linux-musl ;;
        macOS-X64) triple=x86_64-apple-darwin ;;
        macOS-ARM64) triple=aarch64-apple-darwin ;;
        *) echo "::error::Glomers does not run on $RUNNER_OS-$RUNNER_ARCH." && exit 1 ;;
        esac
        directory=$(mktemp -d "$RUNNER_TEMP/glomers.XXXXXX")
        archive=glomers-${version#v}-$triple.tar.gz
        cd "$directory"
        # A container rarely has `gh`, and only a private repository needs it.
        if command -v gh >/dev/null; then
          gh release download "$version" --repo "$REPOSITORY" --pattern "$archive" --pattern SHA256SUMS
        elif command -v curl >/dev/null; then
          curl --fail --silent --show-error --location --retry 3 --remote-name-all \
            "$GITHUB_SERVER_URL/$REPOSITORY/releases/download/$version/"{"$archive",SHA256SUMS}
        else
          echo "::error::Install curl or gh in an earlier step, so that Glomers can be downloaded." && exit 1
        fi
        if command -v shasum >/dev/null; then checksum=(shasum --algorithm 256); else checksum=(sha256sum); fi
        grep -F " $archive" SHA256SUMS | "${checksum[@]}" -c -
        tar -xzf "$archive" --strip-components 1
        echo "$directory" >>"$GITHUB_PATH"

    # The shell splits the arguments, as on a terminal. They come from the workflow file, like any `run`.
    - name: Run Glomers
      id: run
      if: inputs.arguments != ''
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        ARGUMENTS: ${{ inputs.arguments }}
        ARTIFACT: ${{ inputs.artifact }}
        JOB: ${{ github.job }}-${{ strategy.job-index }}
      run: |
        # Artifact names must be unique within a workflow run, including across a matrix.
        echo "artifact=${ARTIFACT:-glomers-runs-$JOB-$(date +%s)}" >>"$GITHUB_OUTPUT"
        eval "glomers $ARGUMENTS"

    # Exclude the store's links, which would be followed and duplicate their runs, and the captured
    # traffic, which may hold passwords. `run.json` has the repository's cluster file, for replays.
    - name: Upload the runs
      if: failure() && steps.run.outcome == 'failure'
      uses: actions/upload-artifact@v7
      with:
        name: ${{ steps.run.outputs.artifact }}
        path: |
          ${{ inputs.working-directory }}/store
          !${{ inputs.working-directory }}/store/current
          !${{ inputs.working-directory }}/store/latest
          !${{ inputs.working-directory }}/store/*/latest
          !${{ inputs.working-directory }}/store/**/run.payloads
        if-no-files-found: ignore
