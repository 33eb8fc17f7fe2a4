//! Socket options under faults.

use glomers_world::{Loss, Partition};

use super::machines::Machines;
use crate::cluster::in_lockstep;

type Inject = fn(&mut Machines);

/// Cuts the link that carries the acknowledgments to `n1`.
fn reverse() -> Partition {
    Partition::directed([("n0".into(), "n1".into())])
}

#[test]
fn the_user_timeout_ends_a_connection_whose_data_is_not_acknowledged() {
    in_lockstep(|| {
        let faults: [(Inject, u64); 3] = [
            (|machines| _ = machines.partition(), 2320),
            (|machines| _ = machines.world.install_rule(Loss { probability: 1.0 }), 2320),
            (|machines| _ = machines.world.install_rule(reverse()), 2330),
        ];
        for (inject, ms) in faults {
            let mut machines = Machines::new();
            machines.connect("", "user-timeout 2000 sleep 100 write 5 read 1");
            inject(&mut machines);
            machines.run_until(10_000);
            machines.assert_results("n1", "read", &[(ms, "ETIMEDOUT")]);
        }
    });
}

#[test]
fn the_user_timeout_spares_a_connection_that_recovers_in_time() {
    in_lockstep(|| {
        for (timeout_ms, heals_at_ms) in [(2000, 2000), (2_000_000, 1_500_000)] {
            let mut machines = Machines::new();
            let sender = format!("user-timeout {timeout_ms} sleep 100 write 1000000 read 1");
            machines.connect("read 1000000 sleep 9000 write 1", &sender);
            let partition = machines.partition();
            machines.run_until(heals_at_ms);
            machines.world.remove_rule(partition);
            machines.run_until(heals_at_ms + 20_000);
            assert_eq!(machines.results("n1", "read")[0].1, "ok");
        }
    });
}

#[test]
fn the_user_timeout_ends_a_connection_whose_window_stays_closed() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.connect("sleep 5000 read 9000000", "user-timeout 2000 write 9000000");
        machines.run_until(10_000);
        machines.assert_results("n1", "write", &[(2240, "ETIMEDOUT")]);
        assert_eq!(machines.results("n0", "read")[0].1, "ECONNRESET");
    });
}

#[test]
fn the_user_timeout_replaces_the_count_of_keep_alive_probes() {
    in_lockstep(|| {
        for (probes, timeout_ms) in [(100, 4500), (1, 4500)] {
            let mut machines = Machines::new();
            machines
                .connect("", &format!("keep-alive 2 1 {probes} user-timeout {timeout_ms} read 1"));
            machines.partition();
            machines.run_until(10_000);
            machines.assert_results("n1", "read", &[(5020, "ETIMEDOUT")]);
        }
    });
}

#[test]
fn options_shorten_and_extend_the_timeout_of_connect() {
    in_lockstep(|| {
        for (option, ms) in
            [("syn-retries 2", 7000), ("syn-retries 7", 247_000), ("syn-timeout 500", 500)]
        {
            let mut machines = Machines::new();
            machines.partition();
            machines.start("n1", &format!("{option} connect n0 80"));
            machines.run_until(300_000);
            machines.assert_results("n1", "connect", &[(ms, "ETIMEDOUT")]);
        }
    });
}

#[test]
fn the_send_buffer_decides_when_a_sender_blocks() {
    in_lockstep(|| {
        for bytes in [4096, 400_000] {
            let mut machines = Machines::new();
            machines
                .connect("read 1000000", &format!("send-buffer {bytes} sleep 100 write 1000000"));
            let partition = machines.partition();
            machines.run_until(1000);
            assert_eq!(machines.sent_bytes(), 2 * bytes);
            machines.world.remove_rule(partition);
            machines.run_until(20_000);
            assert_eq!(machines.results("n0", "read")[0].1, "ok");
        }
    });
}

#[test]
fn a_large_receive_buffer_holds_what_is_not_read() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.connect("receive-buffer 1000000 sleep 2000 read 9000000", "write 9000000");
        machines.run_until(1000);
        assert!((2_000_000..2_400_000).contains(&machines.sent_bytes()));
        machines.run_until(20_000);
        assert_eq!(machines.results("n0", "read")[0].1, "ok");
    });
}

#[test]
fn lingering_is_a_limit_only_if_a_fault_holds_the_data() {
    in_lockstep(|| {
        for is_cut in [false, true] {
            let mut machines = Machines::new();
            machines.connect("", "linger 5 sleep 100 write 5 close");
            let _rule = is_cut.then(|| machines.partition());
            machines.run_until(1000);
            assert_eq!(machines.world.model_limits().len(), usize::from(is_cut));
        }
    });
}
