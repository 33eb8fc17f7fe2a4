# shellcheck shell=sh
# Waits for a server, whatever it logs. The server defines `is_served`.

# Waits for the server that runs in the background, and fails if it exits.
await_server() {
    until is_served; do
        kill -0 $!
        sleep 0.05
    done
}

# Prints this text as soon as the server serves clients. The probe is an orphan, since a server
# would take a child of this shell for one of its own.
start_probe() {
    (probe "$1" &)
}

probe() {
    text=$1
    set -- 0.01 0.02 0.05 0.1 0.25
    until sleep "$1" && is_served; do
        [ $# = 1 ] || shift
    done
    echo "probe: $text"
}
