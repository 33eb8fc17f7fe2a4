#!/bin/sh
# Runs a command beside a Slurm cluster that lasts as long as it: munge, the controller and one node, all on this host, with their files below
# the working directory. Needs root.
#
#   slurm-cluster.sh COMMAND ARGUMENT…
set -eu

files=$PWD/slurm
host=$(uname -n)
host=${host%%.*}
port=$((20000 + $$ % 10000))
mkdir -p "$files/state" "$files/spool" "$files/munge"
head -c 1024 /dev/urandom >"$files/munge/key"
chmod -R go= "$files/munge/key"
cat >"$files/slurm.conf" <<CONFIGURATION
ClusterName=test
SlurmctldHost=$host(127.0.0.1)
SlurmctldPort=$port
SlurmdPort=$((port + 1))
SlurmUser=root
AuthInfo=socket=$files/munge/socket
StateSaveLocation=$files/state
SlurmdSpoolDir=$files/spool
SlurmctldPidFile=$files/slurmctld.pid
SlurmdPidFile=$files/slurmd.pid
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
# The node may claim more CPUs than this host has.
SlurmdParameters=config_overrides
NodeName=$host NodeAddr=127.0.0.1 CPUs=32
PartitionName=all Nodes=ALL Default=YES
CONFIGURATION
export SLURM_CONF="$files/slurm.conf"

daemons=
end() {
    # The node first, since it says goodbye to the controller.
    for daemon in $daemons; do { kill "$daemon" && wait "$daemon"; } || true; done
}
trap end EXIT
trap "exit 1" INT TERM
# `eventually COMMAND…` waits until a command succeeds, for at most 30 s.
eventually() {
    tries=300
    until "$@"; do
        tries=$((tries - 1))
        [ $tries -gt 0 ] || { tail "$files"/*.log >&2; exit 255; }
        sleep 0.1
    done
}
is_idle() { sinfo --noheader --states idle 2>/dev/null | grep -q idle; }

munged --foreground --force --socket="$files/munge/socket" --key-file="$files/munge/key" --pid-file="$files/munge/pid" \
    --seed-file="$files/munge/seed" 2>"$files/munge.log" &
daemons=$!
eventually test -S "$files/munge/socket"
slurmctld -D -i 2>"$files/slurmctld.log" &
daemons="$! $daemons"
slurmd -D 2>"$files/slurmd.log" &
daemons="$! $daemons"
eventually is_idle

"$@"
