# shellcheck shell=sh
# Builds and runs tests that consist of several programs, called suites. `record.sh` writes a script
# for each of them, so that no run has to start the build tool.

export GLOMERS_SUITES="$PWD/$GLOMERS_BUILD"

# Runs a command that passes each of its test programs to `record.sh`.
record_suites() {
    GLOMERS_SUITE_LIST=$GLOMERS_DATA_DIR/list GLOMERS_SUITE_ROOT=$(pwd -P)
    export GLOMERS_SUITE_LIST GLOMERS_SUITE_ROOT
    : >"$GLOMERS_SUITE_LIST"
    "$@"
    if [ ! -s "$GLOMERS_SUITE_LIST" ]; then
        echo "there are no tests to run"
        exit 1
    fi
    LC_ALL=C sort "$GLOMERS_SUITE_LIST" >"$GLOMERS_SUITES/list.$$"
    mv "$GLOMERS_SUITES/list.$$" "$GLOMERS_SUITES/list"
}

# Runs the suite with the given name, or else all of them, with the remaining arguments. The
# launcher reads the lines around each.
run_suites() {
    wanted=$1 result=0
    shift
    while read -r file name; do
        [ "$name" = "${wanted:-$name}" ] || continue
        status=0
        printf '=== SUITE BEGIN %s\n' "$name"
        sh "$GLOMERS_SUITES/$file.sh" "$@" </dev/null || status=$?
        printf '\n=== SUITE END %s\n' "$status"
        [ "$status" = 0 ] || result=$status
    done <"$GLOMERS_SUITES/list"
    exit "$result"
}
