//! Messages that a rule holds on their link.

use super::*;

fn link() -> Links {
    Links::directed([("n0".into(), "n1".into())])
}

/// Sends two messages under `hold`, and ends it after 50 ms.
fn send_two(driver: &mut Driver, hold: Hold, is_cut: bool) {
    let rule = driver.network.install_rule(Box::new(hold));
    driver.send("n0", "n1", "1");
    driver.send("n0", "n1", "2");
    driver.drive(50);
    if is_cut {
        driver.network.install_rule(Box::new(Partition::directed([("n0".into(), "n1".into())])));
    }
    driver.network.remove_rule(rule);
    driver.network.unpark(driver.now, rule);
    driver.drive(60);
}

const BOTH_HELD: &str = " 0 ms  0 sent n0 -> n1 1
      0 ms  1 sent n0 -> n1 2
     50 ms  0 delivered n0 -> n1 1
     50 ms  1 delivered n0 -> n1 2";

#[test]
fn held_messages_arrive_in_order_even_if_the_link_is_cut() {
    let mut driver = Driver::new();
    send_two(&mut driver, Hold::all(link()), true);
    driver.check(BOTH_HELD);
}

#[test]
fn a_single_held_message_is_overtaken() {
    let mut driver = Driver::new();
    send_two(&mut driver, Hold::once(link()), false);
    driver.check(
        " 0 ms  0 sent n0 -> n1 1
          0 ms  1 sent n0 -> n1 2
         10 ms  1 delivered n0 -> n1 2
         50 ms  0 delivered n0 -> n1 1",
    );
}

#[test]
fn on_a_connection_later_messages_wait_behind_a_held_one() {
    let mut driver = Driver::new();
    driver.network.options.links = LinkOrder::Ordered;
    send_two(&mut driver, Hold::once(link()), false);
    driver.check(BOTH_HELD);
}
