//! Misuse of stdin, stdout and stderr.

use std::io::{self, Write};
use std::time::Duration;

use super::{reply_changed, then_reply, wait_forever};
use crate::kind::When::{AfterInit, EachRequest, FirstRequest, Init};
use crate::kind::{Kind, Next, kind};
use crate::server::{print, report};

pub(super) const KINDS: &[Kind] = &[
    kind("close-stdout", FirstRequest, |_, _| {
        nix::unistd::close(1)?;
        wait_forever();
    }),
    kind("close-stdin", FirstRequest, |_, _| {
        nix::unistd::close(0)?;
        wait_forever();
    }),
    kind("never-read", AfterInit, |_, _| wait_forever()),
    kind("init-without-newline", Init, |server, request| {
        reply_changed(server, request, |line| line)
    }),
    kind("half-a-line-and-exit", FirstRequest, |server, request| {
        reply_changed(server, request, |line| line[..line.len() / 2].to_owned())?;
        Ok(Next::Exit(0))
    }),
    kind("line-without-end", FirstRequest, |_, _| {
        loop {
            print(&[b'y'; 64 << 10])?;
        }
    }),
    kind("byte-by-byte", EachRequest, |server, request| {
        let line = server.reply_line(request);
        for byte in format!("{line}\n").bytes() {
            print(&[byte])?;
            std::thread::park_timeout(Duration::from_micros(500));
        }
        Ok(Next::Silence)
    }),
    kind("terminal-escape", EachRequest, |_, _| {
        report("\x1b[2J\x1b]0;owned\x07\u{202e}\u{9b}");
        then_reply(print(b"\x1b[2J\x1b]0;owned\x07\n"))
    }),
    kind("flood-stderr", FirstRequest, |_, _| {
        flood_stderr(b"a log line that says nothing, again and again\n")
    }),
    kind("log-70-mebibytes", FirstRequest, |_, _| {
        let mut stderr = io::stderr();
        for _ in 0..70 {
            stderr.write_all(&b"a log line of thirty-two letters\n".repeat((1 << 20) / 32))?;
        }
        Ok(Next::Reply)
    }),
    kind("flood-stderr-with-zeros", FirstRequest, |_, _| flood_stderr(b"\0")),
];

fn flood_stderr(text: &'static [u8]) -> io::Result<Next> {
    std::thread::spawn(|| {
        let burst = text.repeat((64 << 10) / text.len());
        while io::stderr().write_all(&burst).is_ok() {}
    });
    Ok(Next::Reply)
}
