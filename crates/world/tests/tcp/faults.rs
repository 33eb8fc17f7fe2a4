//! What each fault does to a connection.

use std::time::Duration;

use glomers_node::sans_io::CrashLoss;
use glomers_world::{
    ConnectionEvent, Duplication, Hold, Loss, Partition, Reordering, ResetCause, Side, Slowness,
};

use super::machines::{LATENCY_MS, Machines, to_acceptor};
use crate::cluster::in_lockstep;

#[test]
fn a_partition_holds_a_window_of_data_until_it_heals() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.connect("read 1 read 999999", "sleep 100 write 1000000");
        let partition = machines.partition();
        machines.run_until(60_000);
        assert_eq!(machines.sent_bytes(), 256 << 10);
        machines.assert_results("n1", "write", &[]);
        machines.world.remove_rule(partition);
        machines.run_until(61_000);
        let reads = machines.results("n0", "read");
        assert_eq!((reads[0].0, &*reads[0].1, &*reads[1].1), (60_000, "ok", "ok"));
        let (events, from) = (machines.events(), Side::Initiator);
        assert!(events.contains(&(130, ConnectionEvent::Held { from })), "{events:?}");
        assert!(events.contains(&(60_000, ConnectionEvent::Released { from })), "{events:?}");
    });
}

#[test]
fn connect_hangs_in_a_partition_until_it_heals_or_times_out() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        let partition = machines.partition();
        machines.connect("", "connect n0 80");
        machines.run_until(130_000);
        machines.world.remove_rule(partition);
        machines.run_until(131_000);
        machines.assert_results("n1", "connect", &[(127_000, "ETIMEDOUT"), (130_010, "ok")]);
        machines.assert_results("n0", "accept", &[(130_000, "127.0.1.1")]);
    });
}

#[test]
fn a_sender_stalls_soon_if_only_its_acknowledgments_are_cut() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.connect("read 1 read 1", "sleep 100 write 1 sleep 1000 write 1");
        let cut = machines.world.install_rule(Partition::directed([("n0".into(), "n1".into())]));
        machines.run_until(5_000);
        machines.world.remove_rule(cut);
        machines.run_until(6_000);
        machines.assert_results("n0", "read", &[(130, "ok"), (5_000, "ok")]);
    });
}

#[test]
fn keep_alive_ends_an_idle_connection_only_if_it_is_cut() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.connect("sleep 40000 write 1 read 1", "keep-alive 10 2 3 read 1");
        machines.run_until(15_000);
        let partition = machines.partition();
        machines.run_until(30_000);
        machines.assert_results("n1", "read", &[(20 + 20_000 + 3 * 2_000, "ETIMEDOUT")]);
        machines.world.remove_rule(partition);
        machines.run_until(41_000);
        machines.assert_results("n0", "read", &[(40_030, "ECONNRESET")]);
    });
}

#[test]
fn keep_alive_probes_can_be_lost() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.connect("", "keep-alive 1 1 2 read 1");
        machines.world.install_rule(Loss { probability: 1.0 });
        machines.run_until(10_000);
        machines.assert_results("n1", "read", &[(3_020, "ETIMEDOUT")]);
    });
}

#[test]
fn unacknowledged_data_times_out_after_a_quarter_of_an_hour() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.connect("read 1", "keep-alive 10 2 3 sleep 100 write 1 read 1");
        let partition = machines.partition();
        machines.run_until(1_000_000);
        machines.world.remove_rule(partition);
        machines.run_until(1_001_000);
        machines.assert_results("n1", "read", &[(120 + 924_600, "ETIMEDOUT")]);
        machines.assert_results("n0", "read", &[]);
    });
}

#[test]
fn a_lost_segment_is_retransmitted_after_a_timeout() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.connect("read 1", "sleep 100 write 1");
        let loss = machines.world.install_rule(Loss { probability: 1.0 });
        machines.run_until(5_000);
        machines.assert_results("n0", "read", &[]);
        machines.world.remove_rule(loss);
        machines.run_until(6_000);
        machines.assert_results("n0", "read", &[(5_000 + LATENCY_MS, "ok")]);
    });
}

#[test]
fn loss_reordering_and_duplication_delay_the_stream_but_keep_it_intact() {
    in_lockstep(|| {
        let mut machines = Machines::with(3, true);
        machines.connect("read 20000 read 1", "sleep 100 trickle 200 100 close");
        let delay = Duration::from_millis(50);
        machines.world.install_rule(Loss { probability: 0.3 });
        machines.world.install_rule(Reordering { probability: 0.5, delay });
        machines.world.install_rule(Duplication { probability: 0.5, lag: delay });
        machines.run_until(300_000);
        let reads = machines.results("n0", "read");
        assert_eq!((&*reads[0].1, &*reads[1].1), ("ok", "EOF"));
        assert!(reads[0].0 > 500, "without loss it ends within 400 ms: {reads:?}");
    });
}

#[test]
fn slow_and_held_links_delay_one_direction() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        let initiator = "sleep 100 write 1 sleep 1000 write 1 sleep 10 write 1 read 1";
        machines.connect("read 1 read 2", initiator);
        let delay = Duration::from_millis(300);
        let slowness = machines.world.install_rule(Slowness { links: to_acceptor(), delay });
        machines.run_until(1_000);
        let hold = machines.world.install_rule(Hold::once(to_acceptor()));
        machines.run_until(2_000);
        machines.world.remove_rule(slowness);
        machines.run_until(3_000);
        machines.world.remove_rule(hold);
        machines.run_until(4_000);
        machines.assert_results("n0", "read", &[(430, "ok"), (3_000, "ok")]);
    });
}

#[test]
fn a_kill_closes_connections_after_the_data_in_flight() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        let [acceptor, _] = machines.connect("sleep 85 write 4", "read 4 read 1 connect n0 80");
        machines.world.kill(acceptor);
        machines.run_until(200);
        machines.assert_results("n1", "read", &[(105, "ok"), (110, "EOF")]);
        machines.assert_results("n1", "connect", &[(20, "ok"), (130, "ECONNREFUSED")]);
        assert_eq!(machines.world.connection_statistics().reset, 0);
    });
}

#[test]
fn a_kill_resets_a_connection_whose_data_is_never_read() {
    in_lockstep(|| {
        // The data is in the receive buffer at the kill, or is sent afterwards.
        for (commands, read, reset_ms) in
            [("write 1 read 1", (110, "ECONNRESET"), 110), ("read 1 write 1", (110, "EOF"), 130)]
        {
            let mut machines = Machines::new();
            let [acceptor, _] = machines.connect("", commands);
            machines.world.kill(acceptor);
            machines.run_until(200);
            machines.assert_results("n1", "read", &[read]);
            let reset = ConnectionEvent::Reset { cause: ResetCause::HostEnded(Side::Acceptor) };
            assert_eq!(machines.events().last(), Some(&(reset_ms, reset)));
        }
    });
}

#[test]
fn a_kill_resets_a_connection_that_was_not_accepted() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        let acceptor = machines.start("n0", "listen 80");
        machines.start("n1", "connect n0 80 read 1");
        machines.run_until(100);
        machines.world.kill(acceptor);
        machines.run_until(200);
        machines.assert_results("n1", "read", &[(110, "ECONNRESET")]);
    });
}

#[test]
fn a_power_failure_is_silent_until_the_restart() {
    in_lockstep(|| {
        // The survivor notices by its data, by a keep-alive probe, or never.
        let cases: [(&str, &[(u64, &str)]); 3] = [
            ("sleep 100 write 1 read 1", &[(5_010, "ECONNRESET")]),
            ("keep-alive 4 2 9 read 1", &[(6_030, "ECONNRESET")]),
            ("read 1", &[]),
        ];
        for (commands, reads) in cases {
            let mut machines = Machines::new();
            let [acceptor, _] = machines.connect_with("", commands, CrashLoss::Unsynced);
            machines.world.kill(acceptor);
            machines.run_until(5_000);
            machines.start("n0", "listen 80");
            machines.run_until(60_000);
            machines.assert_results("n1", "read", reads);
        }
    });
}

#[test]
fn connect_hangs_while_a_machine_has_no_power() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        let [acceptor, _] = machines.connect_with("", "sleep 100 connect n0 80", CrashLoss::Torn);
        machines.world.kill(acceptor);
        machines.run_until(5_000);
        machines.start("n0", "listen 80");
        machines.run_until(6_000);
        machines.assert_results("n1", "connect", &[(20, "ok"), (5_010, "ok")]);
    });
}

#[test]
fn a_paused_machine_accepts_connections_and_buffers_data() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        let acceptor = machines.start("n0", "listen 80 accept read 5");
        machines.start("n1", "sleep 100 connect n0 80 write 5");
        machines.run_until(50);
        machines.world.pause(acceptor);
        machines.run_until(1_000);
        machines.world.resume(acceptor);
        machines.run_until(2_000);
        machines.assert_results("n1", "connect", &[(120, "ok")]);
        machines.assert_results("n0", "read", &[(1_000, "ok")]);
    });
}

#[test]
fn an_injected_reset_reaches_both_ends_of_the_selected_connections() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.connect("read 1", "read 1");
        assert_eq!(machines.world.reset_connections(|initiator, _| *initiator == *"n0"), 0);
        machines.run_until(200);
        assert_eq!(machines.world.reset_connections(|initiator, _| *initiator == *"n1"), 1);
        machines.run_until(300);
        for node in ["n0", "n1"] {
            machines.assert_results(node, "read", &[(200, "ECONNRESET")]);
        }
        assert_eq!(machines.world.reset_connections(|_, _| true), 0);
    });
}
