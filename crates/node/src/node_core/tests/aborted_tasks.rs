//! Tasks that misbehave are aborted with an explanation.

use super::*;

#[test]
fn a_busy_loop_is_aborted_and_explained() {
    let mut harness = Harness::new("n1", &["n1"], |_node| {
        Router::new(()).on(async |(): &(), _request: Who| -> Result<WhoOk, RpcError> {
            loop {
                crate::alarm::yield_now().await;
            }
        })
    });
    let replies = send(&mut harness, r#"{"type":"who","msg_id":1}"#);
    assert!(
        replies[0].contains(r#""code":13,"text":"the handler panicked: busy loop: "#),
        "{replies:?}"
    );
    assert!(harness.core().is_idle());
}

/// Sends a value from another thread, as other async runtimes do. Their futures don't work inside a
/// node.
#[test]
fn a_wake_up_from_another_thread_is_refused_and_explained() {
    let (sender, receiver) = futures::channel::oneshot::channel::<NodeId>();
    let receiver = RefCell::new(Some(receiver));
    let mut harness = Harness::new("n1", &["n1"], |_node| {
        Router::new(receiver).on(async |receiver: &RefCell<Option<_>>, _request: Who| {
            let receiver: futures::channel::oneshot::Receiver<NodeId> =
                receiver.take().expect("asked once");
            let src = receiver.await.expect("the thread sends");
            Ok::<_, RpcError>(WhoOk { src })
        })
    });
    assert!(send(&mut harness, r#"{"type":"who","msg_id":1}"#).is_empty());
    let panic =
        std::thread::spawn(move || sender.send("c1".into())).join().expect_err("the thread panics");
    let text = crate::panics::panic_text(panic.as_ref());
    assert!(
        text.contains("woken from another thread") && text.contains("await only node.rpc"),
        "{text}"
    );
    let replies = bodies(&harness.advance(Duration::ZERO));
    assert!(replies[0].contains(
        r#""code":13,"text":"the handler panicked: a task was woken from another thread"#
    ));
}
