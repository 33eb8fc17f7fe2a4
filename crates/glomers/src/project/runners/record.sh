# shellcheck shell=sh
# `record.sh copy|keep PROGRAM ARGUMENT…` takes the place of a test program, and writes a script that
# runs it with the same directory and arguments. Files are replaced atomically, since another
# command may be using them.
set -eu
mode=$1 program=$2
shift 2
cd -P .

quoted() { printf "'%s' " "$(printf %s "$1" | sed "s/'/'\\\\''/g")"; }

# A suite is named after its folder, or after its target in Cargo.
base=${program##*/}
if [ "$mode" = keep ]; then
    name=${CARGO_PKG_NAME-}/${base%-*}
    while cut -d ' ' -f 2- "$GLOMERS_SUITE_LIST" | grep -qxF -- "$name"; do name="$name+"; done
elif [ "$PWD" = "$GLOMERS_SUITE_ROOT" ]; then
    name=${base%.test}
else
    name=${PWD#"$GLOMERS_SUITE_ROOT"/}
fi
file=$(printf %s "$PWD $name" | cksum | cut -d ' ' -f 1)
path=$GLOMERS_SUITES/$file

if [ "$mode" = copy ]; then
    cmp -s "$program" "$path.test" || { cp "$program" "$path.$$" && mv "$path.$$" "$path.test"; }
    program=$path.test
fi
{
    printf '%s\n' "cd $(quoted "$PWD") || exit"
    for variable in CARGO_MANIFEST_DIR CARGO_PKG_NAME CARGO_PKG_VERSION LD_LIBRARY_PATH; do
        if value=$(printenv "$variable"); then printf '%s\n' "export $variable=$(quoted "$value")"; fi
    done
    printf 'exec '
    for word in "$program" "$@"; do quoted "$word"; done
    echo '"$@"'
} >"$path.$$"
mv "$path.$$" "$path.sh"
printf '%s\n' "$file $name" >>"$GLOMERS_SUITE_LIST"
