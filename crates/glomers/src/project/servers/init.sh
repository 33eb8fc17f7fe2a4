# shellcheck shell=sh
# Runs the copies in the folder `init`, as the official images run /docker-entrypoint-initdb.d. The
# function `load` executes SQL from its input.

# A migration for goose, sql-migrate or dbmate ends with a section that undoes it.
# shellcheck disable=SC2016 # `$d` is for sed.
down='/^-- *\(+goose \|+migrate \|migrate:\)[Dd]own/,$d'
for file in init/*; do
    [ -e "$file" ] || continue
    echo "running ${file#*-}"
    case $file in
    *.sh) if [ -x "$file" ]; then "$file"; else bash -e "$file"; fi ;;
    *.sql) sed "$down" "$file" | load ;;
    *.sql.gz) gzip -t "$file" && gzip -dc "$file" | load ;;
    *) echo "ignored, since it is not a script" ;;
    esac
done
rm -rf init
