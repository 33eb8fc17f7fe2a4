//! Each request lists the lines of its stack, by their comments.

use std::future::Future;
use std::io::Write;
use std::net::TcpStream;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};

fn request(text: &str) {
    let mut stream = TcpStream::connect("127.0.1.2:80").unwrap();
    stream.write_all(text.as_bytes()).unwrap(); // write
}

/// Like that of a driver, it sends what other tasks have queued.
struct Connection(TcpStream);

impl Future for Connection {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(self.0.write_all(b"none").unwrap())
    }
}

async fn handle() {
    request("write handler task"); // handler
}

fn main() {
    request("write main"); // main
    let connection = pin!(async {
        Connection(TcpStream::connect("127.0.1.2:80").unwrap()).await;
    });
    let _ = connection.poll(&mut Context::from_waker(Waker::noop()));
    let task = pin!(async {
        handle().await; // task
    });
    run(task);
}

/// It has the name of one of Tokio's functions.
#[export_name = "_ZN5tokio7runtime4task3raw4poll17h0123456789abcdefE"]
fn run(task: Pin<&mut dyn Future<Output = ()>>) {
    let _ = task.poll(&mut Context::from_waker(Waker::noop()));
}
