//! The hosts of a cluster file have their own system folders, and a power failure names its losses.

use std::fs;

use crate::support::{Ended, Sandbox, compile, has_virtual_time};

fn test(sandbox: &Sandbox, version: u32, host: &str, options: &str) -> Ended {
    let test = "[test]\nrun = 'sleep 2'\nrepeat = false";
    sandbox.write("cluster.toml", format!("version = {version}\n[host.db]\n{host}\n{test}"));
    sandbox.glomers(format!("test --cluster cluster.toml --seed 1 {options}"))
}

#[test]
fn each_host_starts_with_the_prepared_files_and_changes_only_its_own() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    let name = format!("/var/lib/glomers-test-{}", std::process::id());
    // As pip does, it writes the path of its own directory into a script.
    let prepare = format!(
        "mkdir {name} bin; echo prepared >{name}/state; ln -s $PWD/bin {name}/bin; cp /bin/sh bin
        printf '#!%s/bin/sh\\necho $1 >>{name}/state' $PWD >bin/tool; chmod +x bin/tool"
    );
    let run = format!(
        "{name}/bin/tool $1; sleep 0.1; test \"$(echo $(cat {name}/state))\" = \"prepared $1\"
        test {name}/bin -ef bin; touch $2/$1; echo checked; exec sleep 99"
    );
    sandbox.write("prepare.sh", prepare);
    sandbox.write("run.sh", run);
    let host = "count = 2\nprepare = 'sh -e {here}/prepare.sh'\nready.log = 'checked'\n\
        run = 'sh -e {here}/run.sh {node} {here}'";
    test(&sandbox, 3, host, "--nemesis none").expect_code(0);
    assert!(!fs::exists(&name).unwrap());
    assert!(sandbox.path().join("db-2").exists(), "the project is shared");
    sandbox.glomers("replay --keep-files kept").expect_code(0);
    let kept = sandbox.path().join(format!("kept/db-2.root{name}/state"));
    assert_eq!(fs::read_to_string(kept).unwrap(), "prepared\ndb-2\n");
}

#[test]
fn abstract_sockets_and_locks_are_private_since_version_3() {
    const SERVER: &str = r#"
        #include <fcntl.h>
        #include <stdio.h>
        #include <string.h>
        #include <sys/file.h>
        #include <sys/socket.h>
        #include <sys/un.h>
        #include <unistd.h>
        int main(int count, char **arguments) {
            struct sockaddr_un name = {AF_UNIX}, bound = {0};
            strncpy(name.sun_path + 1, arguments[1], 40);
            int own = socket(AF_UNIX, SOCK_STREAM, 0), other = socket(AF_UNIX, SOCK_STREAM, 0);
            if (bind(own, (void *)&name, 43) || listen(own, 1)) return 2;
            if (connect(other, (void *)&name, 43)) return 3;
            getpeername(other, (void *)&bound, &(socklen_t){sizeof bound});
            if (memcmp(&name, &bound, sizeof name)) return 4;
            if (flock(open("/var/tmp", O_RDONLY), LOCK_EX | LOCK_NB)) return 5;
            puts("serving"), fflush(stdout);
            return pause();
        }"#;
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    sandbox.write("server.c", SERVER);
    compile(sandbox.path(), "cc -o server server.c");
    let run = format!("./server glomers-test-{}", std::process::id());
    let host = format!("count = 2\nrun = '{run}'\nready.log = 'serving'");
    test(&sandbox, 3, &host, "--nemesis none").expect_code(0);
    let older = test(&sandbox, 2, &host, "--nemesis none");
    older.expect_code(2).expect_said(&["status 2", "`version = 4`"]);
}

#[test]
fn the_report_names_the_file_that_a_power_failure_has_emptied() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    let server = "cd /var/lib; if [ -e safe ]; then test -s snapshot; else
        echo state >safe; sync safe; echo state >next; mv next snapshot; sync .; fi
        echo serving; exec sleep 99";
    sandbox.write("run.sh", server);
    sandbox.write("faults.txt", "at 1s for 100ms kill db");
    let host = "run = 'sh -e {here}/run.sh'\nready.log = 'serving'";
    test(&sandbox, 3, host, "--nemesis-script faults.txt").expect_code(0);
    let options = "--nemesis-script faults.txt --nemesis-kill-storage unsynced-lost";
    let loss = "the power failure emptied /var/lib/snapshot, which had 6 bytes";
    test(&sandbox, 3, host, options).expect_code(1).expect_said(&[loss]);
    sandbox.glomers("why").expect_said(&[loss]);
    let log = sandbox.read("node-logs/db.log");
    assert!(log.contains(loss) && !log.contains("safe"), "{log}");
}
