#!/bin/sh
# Takes the place of a tool that a workflow installs, and that this machine lacks.
case ${0##*/} in
hatch | pdm | pipenv | poetry | uv)
    [ "$1" = run ] || exit 0
    shift
    while [ "${1#-}" != "$1" ]; do shift; done
    exec "$@"
    ;;
pnpm | yarn)
    case $1 in exec | run) shift ;; esac
    if [ -x "node_modules/.bin/$1" ]; then exec npx "$@"; fi
    script=$1
    shift
    exec npm run "$script" -- "$@"
    ;;
esac
