# shellcheck shell=sh
# Runs tests that consist of several programs, called suites. The build has written a script for each.

# Runs the suite with the given name, or else all of them, with the remaining arguments. The
# launcher reads the lines around each.
run_suites() {
    wanted=$1 result=0
    shift
    while read -r file name; do
        [ "$name" = "${wanted:-$name}" ] || continue
        status=0
        printf '=== SUITE BEGIN %s\n' "$name"
        GLOMERS_CASE=$wanted sh "$GLOMERS_BUILD/$file.sh" "$@" </dev/null || status=$?
        printf '\n=== SUITE END %s\n' "$status"
        [ "$status" = 0 ] || result=$status
    done <"$GLOMERS_BUILD/list"
    exit "$result"
}
