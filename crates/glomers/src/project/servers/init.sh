# shellcheck shell=sh
# Treats the files of the key `init` as the official images treat /docker-entrypoint-initdb.d. The
# server defines `docker_process_sql`, under the name by which a sourced script knows it.

# Moves the copy with this number to its path in the container.
stage() {
    [ -d "${2%/*}/" ] || mkdir -p "${2%/*}"
    mv init/"$1"-* "$2"
}

# Sets a variable to the text of a file, unless it has a value.
file_env() {
    printenv "$1" | grep -q . || export "$1=$(cat "$2")"
    unset "$1_FILE"
}

mysql_note() { echo "$@"; }

run_script() {
    echo "running $1"
    # shellcheck disable=SC1090 # The script is the project's.
    case $1 in
    *.sh) if [ -x "$1" ]; then "$1"; else . "$1"; fi ;;
    *.sql)
        # A migration for goose, sql-migrate or dbmate ends with a section that undoes it.
        # shellcheck disable=SC2016 # `$d` is for sed.
        sed -i '/^-- *\(+goose \|+migrate \|migrate:\)[Dd]own/,$d' "$1"
        run_sql_file "$1"
        ;;
    *.sql.bz2) run_archive bzip2 "$1" ;;
    *.sql.gz) run_archive gzip "$1" ;;
    *.sql.xz) run_archive xz "$1" ;;
    *.sql.zst) run_archive zstd "$1" ;;
    *) echo "ignored, since it is not a script" ;;
    esac
}

# A pipe would hide the error of a damaged archive.
run_archive() {
    "$1" -dc "$2" > "$GLOMERS_DATA_DIR/init/unpacked.sql"
    run_sql_file "$GLOMERS_DATA_DIR/init/unpacked.sql"
}

run_scripts() {
    # In a subshell, a sourced script changes nothing but the environment of the later ones.
    (
        if [ -n "$BASH" ]; then
            eval 'psql=(docker_process_sql) mysql=(docker_process_sql); set -o pipefail'
        fi
        for glomers_script; do run_script "$glomers_script"; done
        rm -rf "$GLOMERS_DATA_DIR/init"
    )
    if [ -e init ]; then
        echo "a sourced script has called exit, which would end the container. Make it executable."
        exit 1
    fi
}
