# shellcheck shell=sh
# Compiles the tests of a Maven project. Plugins such as Flyway may be bound to early phases, so
# every phase runs without a network. Only single goals of the dependency plugin have one.

maven=$(command -v mvn) || maven=./mvnw
maven_log=$GLOMERS_DATA_DIR/maven.log
# Older versions, which Maven chooses by default, download plugins without their dependencies.
dependency_plugin=org.apache.maven.plugins:maven-dependency-plugin:3.8.1

# The arguments are options of Maven.
build_tests() {
    if grep -qsF "<module>${PWD##*/}</module>" ../pom.xml; then
        set -- -f ../pom.xml -pl "${PWD##*/}" -am "$@"
    fi
    # The wrapper downloads Maven at its first start.
    [ "$maven" != ./mvnw ] || "$maven" --version

    if ! compile_offline "$@"; then
        grep -qE 'offline mode|The POM for .* is missing|No plugin found|No versions available' "$maven_log" || fail
        # The next compilation decides whether anything is still missing.
        fetch go-offline --fail-never -DexcludeArtifactIds=maven-site-plugin "$@" || true
        compile_and_fetch_the_rest "$@"
    fi
    compile_launcher
    compile_marks
}

compile_offline() {
    "$GLOMERS_BUILDER" __build offline "$maven" -B --offline "$@" test-compile \
        "$dependency_plugin:build-classpath" -Dmdep.outputFile=target/class-path >"$maven_log" 2>&1
}

# `go-offline` misses what a plugin resolves while it runs, such as an annotation processor.
compile_and_fetch_the_rest() {
    fetched=
    until compile_offline "$@"; do
        missing=$(missing_artifacts)
        [ "${missing:-$fetched}" != "$fetched" ] || fail
        for artifact in $missing; do
            fetch get -Dartifact="$artifact" "$@" || true
        done
        fetched=$missing
    done
}

# Maven reports GROUP:NAME:TYPE[:CLASSIFIER]:VERSION, but expects the version third.
missing_artifacts() {
    sed -nE 's/.* (artifact|POM for) ([^: ]+:[^: ]+)(:[^ ]+)(:[^: ]+) (has not been downloaded|is missing).*/\2\4\3/p' \
        "$maven_log" | sort -u
}

# `fetch GOAL ARGUMENT…` runs one goal with the network. Any other goal or phase is left out.
fetch() {
    goal=$1 previous=
    shift
    for word; do
        shift
        case "$word $previous" in
        -* | *\ -[DPTfst] | *\ -gs | *\ -pl | *\ --activate-profiles | *\ --define | *\ --file | \
            *\ --global-settings | *\ --projects | *\ --settings | *\ --threads | *\ --toolchains)
            set -- "$@" "$word"
            ;;
        esac
        previous=$word
    done
    "$maven" -B -q "$@" "$dependency_plugin:$goal"
}

fail() {
    grep -vE -e '^\[(INFO|WARNING)\]' -e '^\[ERROR\] *($|To see the|Re-run Maven|For more information|\[Help)' \
        "$maven_log" || true
    echo "Maven's plugins can't use the network here. If one needs a server, turn it off in \`args\`," \
        "as with -Dflyway.skip. If one downloads a file, run \`mvn test-compile\` once yourself."
    exit 1
}

# JUnit's standalone jar has the launcher and the engines, in the version that the project uses.
compile_launcher() {
    version=$(sed -n 's/.*junit-platform-commons-\([0-9][^:]*\)\.jar.*/\1/p' target/class-path)
    name=junit-platform-console-standalone version=${version:-1.13.4}
    jar=$GLOMERS_BUILD/$name-$version.jar
    [ -e "$jar" ] || fetch copy -N -Dartifact="org.junit.platform:$name:$version" \
        -DoutputDirectory="$PWD/$GLOMERS_BUILD"
    javac -encoding UTF-8 -proc:none -cp "$jar" -d "$GLOMERS_BUILD" "$GLOMERS_DATA_DIR/GlomersLauncher.java"
    printf %s "$(cat target/class-path):$GLOMERS_BUILD:$jar" >"$GLOMERS_BUILD/class-path"
}

# Spring Boot finds the marks through a file on the class path. Before version 3, its servlets are
# in the package `javax`.
compile_marks() {
    factories=$GLOMERS_BUILD/META-INF/spring.factories source=$GLOMERS_DATA_DIR/GlomersMarks.java
    rm -f "$factories"
    grep -q spring-webmvc target/class-path && grep -q spring-boot-test target/class-path || return 0
    ! grep -q 'spring-boot-[12]\.' target/class-path || sed -i s/jakarta/javax/ "$source"
    javac -proc:none -cp "$(cat target/class-path)" -d "$GLOMERS_BUILD" "$source" || return 0
    mkdir -p "${factories%/*}"
    echo org.springframework.context.ApplicationContextInitializer=GlomersMarks >"$factories"
}
