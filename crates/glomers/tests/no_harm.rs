//! A run changes none of the user's files, and leaves nothing behind.

use std::fs;
use std::os::unix::fs::MetadataExt;

use crate::support::{Ended, Sandbox, compile, has_virtual_time};

/// Runs a host that is killed once, from a cluster file in `project`.
fn test(sandbox: &Sandbox, project: &str, host: &str) -> Ended {
    let file = sandbox.path().join(project).join("cluster.toml");
    let text = format!("version = 2\n[host.app]\n{host}\n[test]\nrun = 'true'");
    fs::write(&file, text).expect("the project exists");
    sandbox.write("faults.txt", "at 1s for 100ms kill app");
    let line =
        "test --time-limit 2 --seed 1 --nemesis-script faults.txt --nemesis-kill-storage torn";
    sandbox.run(sandbox.command(line).arg("--cluster").arg(file))
}

#[test]
fn here_is_one_word_in_every_context() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    let neighbor = sandbox.write("app", "precious");
    for project in ["app copy", "app;'\"$x*:\n(\\"] {
        let here = sandbox.path().join(project);
        fs::create_dir(&here).unwrap();
        let names = ["bare", "quoted", "nested", "file", "variable"];
        names.iter().for_each(|name| fs::write(here.join(name), "").unwrap());
        sandbox.write_program(&format!("{project}/start"), "#!/bin/sh\nexec sh -ec \"$1\"");
        let host = r#"
            files.script = "rm -f {here}/file $DIR/variable; test -f {here}/../app"
            env = { DIR = "{here}", PATH = "{here}:/usr/bin:/bin" }
            run = """start 'rm -f {here}/bare "{here}/quoted"; start "rm -f {here}/nested"
                sh script; mkdir -p {here}/new/folder; exec sleep 99'""""#;
        test(&sandbox, project, host).expect_code(0);
        assert!(neighbor.exists() && here.join("new/folder").is_dir());
        assert_eq!(names.map(|name| here.join(name).exists()), [false; 5], "{project}");
    }
}

#[test]
fn nothing_is_changed_through_a_link() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    let folder = sandbox.path().join("conf");
    fs::create_dir(&folder).unwrap();
    let file = sandbox.write("conf/app", "original");
    let state = || {
        let status = [&folder, &file].map(|path| path.metadata().unwrap());
        status.map(|it| (it.len(), it.mode(), it.uid(), it.modified().unwrap()))
    };
    let before = state();
    for (prepare, name, start, code) in [
        ("ln -s {here}/conf/app app", "app", "grep new app", 0),
        ("ln -s {here}/conf/missing app", "app", "grep new app", 0),
        ("mkdir v1; ln -s v1 conf", "conf/app", "grep new v1/app", 0),
        ("ln -s {here}/conf conf", "conf/app", ":", 255),
        ("ln -s {here}/conf conf", "conf/more/app", ":", 255),
        (":", "app", "test -f hard || ln {here}/conf/app hard; touch app; sync", 0),
        (":", "app", "rmdir $PWD.tmp/var; ln -s {here}/conf $PWD.tmp/var", 0),
        (":", "app", "mv $PWD $PWD.old; ln -s {here}/conf $PWD", 255),
    ] {
        let host = format!(
            "prepare = \"sh -c '{prepare}'\"\nfiles.'{name}' = 'new'\n\
             run = \"sh -ec '{start}; exec sleep 99'\""
        );
        test(&sandbox, ".", &host).expect_code(code);
        assert_eq!(state(), before, "{host}");
    }
}

#[test]
fn the_kernels_objects_and_read_only_files_end_with_the_run() {
    const SERVER: &str = r#"
        #include <fcntl.h>
        #include <mqueue.h>
        #include <sys/sem.h>
        #include <sys/shm.h>
        #include <sys/stat.h>
        #include <unistd.h>
        int main(void) {
            mkdir("locked", 0700), mkdir("locked/full", 0), chmod("locked", 0);
            if (mq_open("/jobs", O_CREAT | O_EXCL | O_RDWR, 0600, 0) < 0) return 2;
            if (shmget(1, 1234577, IPC_CREAT | 0600) < 0) return 3;
            return semget(1, 1237, IPC_CREAT | 0600) < 0 ? 4 : pause();
        }"#;
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    sandbox.write("server.c", SERVER);
    compile(sandbox.path(), "cc -o server server.c -lrt");
    test(&sandbox, ".", "run = './server'").expect_code(0);
    for (kind, size) in [("shm", "1234577"), ("sem", "1237")] {
        let table = fs::read_to_string(format!("/proc/sysvipc/{kind}")).unwrap();
        assert!(table.lines().all(|row| row.split_whitespace().nth(3) != Some(size)), "{table}");
    }
    sandbox.assert_nothing_left();
}
