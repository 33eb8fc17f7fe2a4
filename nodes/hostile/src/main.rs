//! A node that breaks the rules on purpose. The workbench must catch, survive and explain each
//! violation.
//!
//! `hostile KIND` is a correct node for the echo workload, except for the one thing that its kind
//! does. It is written without the node library, which would not let it misbehave.
//!
//! `hostile list` prints the kinds, one per line.
//!
//! - `server`: the correct part.
//! - `kind`: the definition of a kind: when it acts, and what the node does next.
//! - `kinds`: all kinds: `protocol` (invalid lines), `replies` (wrong replies), `streams` (stdin,
//!   stdout and stderr), `processes` (exits, signals and child processes).
//! - `roles`: the behavior of child processes.

mod kind;
mod kinds;
mod roles;
mod server;

use std::io::{self, BufRead};
use std::process::ExitCode;

use kind::{Kind, Next, When};
use serde_json::{Value, json};
use server::{Server, print, report};

fn main() -> ExitCode {
    let mut arguments = std::env::args().skip(1);
    let name = arguments.next().unwrap_or_default();
    if name == "list" {
        let names: Vec<&str> = kinds::all().map(|kind| kind.name).collect();
        return finish(
            print(format!("{}\n", names.join("\n")).as_bytes()).map(|()| ExitCode::SUCCESS),
        );
    }
    if let Some(role) = name.strip_prefix("role:") {
        return finish(roles::play(role, &arguments.next().unwrap_or_default()));
    }
    let Some(kind) = kinds::all().find(|kind| kind.name == name) else {
        report(&format!("unknown kind {name:?}; `hostile list` prints them"));
        return ExitCode::from(2);
    };
    finish(serve(kind, Server::default()))
}

fn finish(result: io::Result<ExitCode>) -> ExitCode {
    result.unwrap_or_else(|error| {
        report(&error.to_string());
        ExitCode::FAILURE
    })
}

fn serve(kind: &Kind, mut server: Server) -> io::Result<ExitCode> {
    if kind.when == When::Start
        && let Next::Exit(status) = (kind.act)(&server, &Value::Null)?
    {
        return Ok(ExitCode::from(status));
    }
    let mut requests = 0_u64;
    for line in io::stdin().lock().lines() {
        let request: Value = serde_json::from_str(&line?)?;
        let is_init = request["body"]["type"] == "init";
        if is_init {
            server.id = request["body"]["node_id"].as_str().unwrap_or_default().to_owned();
        } else if request["body"]["type"] != "echo" {
            continue;
        } else {
            requests += 1;
        }
        let is_time = match kind.when {
            When::Start => false,
            When::Init => is_init,
            When::AfterInit => {
                if is_init {
                    server.reply(&request, json!({"type": "init_ok"}))?;
                }
                is_init
            }
            When::FirstRequest => requests == 1 && !is_init,
            When::EachRequest => !is_init,
        };
        let next = if is_time { (kind.act)(&server, &request)? } else { Next::Reply };
        match next {
            Next::Exit(status) => return Ok(ExitCode::from(status)),
            Next::Silence => {}
            Next::Reply if is_init && kind.when == When::AfterInit => {}
            Next::Reply => server.reply(&request, server.answer(&request))?,
        }
    }
    Ok(ExitCode::SUCCESS)
}
