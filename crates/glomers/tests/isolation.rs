//! No run depends on the files of another, and no host on those of another host.

use std::fs;

use crate::support::{Ended, Sandbox, has_virtual_time};

/// Runs a script on two hosts, in the project, which has `data/state`. `HOME` is beside that.
fn test(sandbox: &Sandbox, head: &str, script: &str, options: &str) -> Ended {
    let host = "count = 2\nrun = 'sh -e run.sh {node}'\ndirectory = '.'\nready.log = 'serving'";
    let test = "run = 'sleep 2'\nrepeat = false";
    sandbox.write("cluster.toml", format!("{head}\n[host.db]\n{host}\n[test]\n{test}"));
    sandbox.write("run.sh", format!("{script}\necho serving; exec sleep 99"));
    let line = format!("test --cluster cluster.toml --seed 1 --nemesis none {options}");
    sandbox.run(sandbox.command(line).env("HOME", sandbox.path().join("home")))
}

fn project() -> Option<Sandbox> {
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    for folder in ["data", "home"] {
        fs::create_dir_all(sandbox.path().join(folder)).expect("there is room");
        sandbox.write(&format!("{folder}/state"), "real\n");
    }
    Some(sandbox)
}

fn read(sandbox: &Sandbox, path: &str) -> String {
    fs::read_to_string(sandbox.path().join(path)).expect("the file exists")
}

#[test]
fn all_that_a_host_writes_is_its_own() {
    let Some(sandbox) = project() else { return };
    let script = r#"for folder in data ~; do
        mkdir $folder/new; echo $1 >>$folder/state; sleep 0.1
        test "$(echo $(cat $folder/state; ls $folder))" = "real $1 new state"
    done; rm cluster.toml"#;
    test(&sandbox, "version = 4", script, "--check-determinism").expect_code(0);
    sandbox
        .run(sandbox.command("replay --keep-files kept").env("HOME", sandbox.path().join("home")))
        .expect_code(0);
    for folder in ["data", "home"] {
        let real = sandbox.path().join(folder);
        assert_eq!(read(&sandbox, &format!("{folder}/state")), "real\n");
        assert!(!real.join("new").exists());
        let kept = format!("kept/db-2.root{}/state", real.display());
        assert_eq!(read(&sandbox, &kept), "real\ndb-2\n");
    }
}

#[test]
fn a_listing_has_the_store_only_if_that_is_also_a_package() {
    let Some(sandbox) = project() else { return };
    test(&sandbox, "version = 4", "test -z $(ls | grep store)", "").expect_code(0);
    sandbox.write("store/models.py", "");
    test(&sandbox, "version = 4", "ls | grep store", "").expect_code(0);
}

#[test]
fn disk_faults_reach_the_project() {
    let Some(sandbox) = project() else { return };
    sandbox.write("faults.txt", "at 1s for 100ms kill db-1");
    let options = "--nemesis-script faults.txt --nemesis-kill-storage unsynced-lost";
    for (files, code) in [("data/state mark", 0), ("mark", 1)] {
        let script = format!(
            "test -e mark || {{ echo new >>data/state; touch mark; sync {files} .; }}
            grep new data/state"
        );
        test(&sandbox, "version = 4", &script, options).expect_code(code);
    }
    sandbox.write("faults.txt", "at 100ms for 1s fail write 1 on db-1");
    let script = "(sleep 0.5; echo | tee data/state || echo refused) &";
    test(&sandbox, "version = 4", script, options).expect_code(0);
    assert!(sandbox.read("node-logs/db-1.log").contains("refused"));
}

#[test]
fn the_hosts_of_one_run_share_its_volumes() {
    let Some(sandbox) = project() else { return };
    let script = r#"mkdir /srv/no/such/$1; echo $1 >>data/state; sleep 0.1
        test "$(echo $(sort data/state; ls /srv/no/such))" = "db-1 db-2 real db-1 db-2"
        stat -c 'status %i %y' data/state"#;
    let head = "version = 4\nvolumes = ['data', '/srv/no/such']";
    test(&sandbox, head, script, "--check-determinism").expect_code(0);
    let status = |host| {
        let log = sandbox.read(&format!("node-logs/{host}.log"));
        log.lines().find_map(|line| Some(line.split_once("status")?.1.to_owned())).unwrap()
    };
    assert_eq!(status("db-1"), status("db-2"));
    assert_eq!(read(&sandbox, "data/state"), "real\n");
    sandbox.glomers("replay --keep-files kept").expect_code(0);
    assert!(sandbox.path().join("kept/volumes.root/srv/no/such/db-2").exists());
}

#[test]
fn a_wrong_volume_is_refused() {
    let Some(sandbox) = project() else { return };
    for (version, volumes, reason) in [
        (3, "'data'", "needs `version = 4`"),
        (4, "'./data:/data'", "one plain path"),
        (4, "'data/state'", "is a file"),
        (4, "'/'", "can't be a volume"),
        (4, "'data', 'home/../data/new'", "overlaps"),
    ] {
        let head = format!("version = {version}\nvolumes = [{volumes}]");
        test(&sandbox, &head, "", "").expect_code(254).expect_noted(&[reason]);
    }
}

#[test]
fn replicas_of_an_older_file_may_share_a_log_but_no_data() {
    let Some(sandbox) = project() else { return };
    test(&sandbox, "version = 3", "echo $1 >>data/log; cat data/state", "").expect_code(0);
    for look in ["cat", "test -e"] {
        let send = "bash -c 'echo >/dev/udp/test/9'";
        let script = format!("echo 1 >data/$1; sleep 0.1; {look} data/db-1; {send}");
        test(&sandbox, "version = 3", &script, "").expect_code(2).expect_said(&["`version = 4`"]);
    }
}
