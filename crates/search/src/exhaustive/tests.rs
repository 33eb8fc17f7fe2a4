use super::*;

/// The receiver to which replies are delivered.
const CLIENTS: u32 = 8;

/// Explores messages that are all in flight from the start, one to each of these receivers. Returns
/// every order that was tried to its end.
fn orders_of(receivers: &[u32], replies: bool) -> (Vec<Vec<u64>>, u64) {
    let mut search = Search::new(100);
    let (mut orders, mut runs) = (Vec::new(), 0);
    loop {
        runs += 1;
        let mut order = Vec::new();
        let mut waiting: Vec<Delivery<u32>> = receivers
            .iter()
            .zip(0..)
            .map(|(receiver, message)| Delivery { message, receiver: *receiver })
            .collect();
        while !waiting.is_empty() {
            let Some(index) = search.choose(&waiting) else { break };
            let delivered = waiting.remove(index);
            order.push(delivered.message);
            if replies && delivered.receiver != CLIENTS {
                waiting.push(Delivery { message: delivered.message + 100, receiver: CLIENTS });
            }
        }
        if waiting.is_empty() {
            orders.push(order);
        }
        if !search.backtrack() {
            return (orders, runs);
        }
    }
}

#[test]
fn deliveries_to_one_host_have_an_order_and_others_have_none() {
    for (receivers, expected) in [
        (&[1, 1, 1, 1][..], 24),
        (&[1, 2, 3, 4], 1),
        (&[1, 1, 2, 2], 4),
        (&[1, 2, 1, 3, 1, 2], 12),
        (&[], 1),
    ] {
        let (orders, _) = orders_of(receivers, false);
        assert_eq!(orders.len(), expected, "{receivers:?}: {orders:?}");
    }
}

/// Two orders differ if some host sees its deliveries in another order. Brute force must find as
/// many distinct orders as the reduced search.
#[test]
fn every_order_is_tried_exactly_once() {
    fn all(
        waiting: &[(u64, u32)],
        seen: &[(u64, u32)],
        found: &mut std::collections::BTreeSet<Vec<Vec<u64>>>,
    ) {
        if waiting.is_empty() {
            let of_receiver = |receiver| {
                seen.iter().filter(|(_, at)| *at == receiver).map(|(number, _)| *number).collect()
            };
            found.insert((0..9).map(of_receiver).collect());
        }
        for (index, (number, at)) in waiting.iter().enumerate() {
            let (mut waiting, mut seen) = (waiting.to_vec(), seen.to_vec());
            waiting.remove(index);
            seen.push((*number, *at));
            if *at != CLIENTS {
                waiting.push((number + 100, CLIENTS));
            }
            all(&waiting, &seen, found);
        }
    }
    for receivers in [&[1, 1, 2][..], &[1, 2, 3], &[1, 1, 1], &[2, 1, 1, 2]] {
        let mut expected = std::collections::BTreeSet::new();
        let waiting: Vec<(u64, u32)> = (0..).zip(receivers.iter().copied()).collect();
        all(&waiting, &[], &mut expected);
        let (orders, runs) = orders_of(receivers, true);
        assert_eq!(orders.len(), expected.len(), "{receivers:?}");
        assert!(
            runs < 4 * orders.len() as u64,
            "{receivers:?}: {runs} runs for {} orders",
            orders.len()
        );
    }
}

#[test]
fn only_a_complete_search_is_valid() {
    let orders = Orders {
        operations: 4,
        tried: 1_204,
        runs: 1_300,
        are_all: true,
        cut_after: None,
        failures: Vec::new(),
        unknown: None,
    };
    let cut = Orders { cut_after: Some(12), tried: 1, ..orders.clone() };
    let canceled = |tried| Orders { tried, are_all: false, ..orders.clone() };
    let undecided = Orders { unknown: Some((4, "No read.".to_owned())), ..orders.clone() };
    let all = [orders.clone(), cut, canceled(0), canceled(1), undecided];
    let is_valid = all.each_ref().map(|orders| orders.tally().validity() == Validity::Valid);
    assert_eq!(is_valid, [true, true, false, false, false]);
    insta::assert_snapshot!(all.map(|orders| orders.to_string()).concat(), @r"
    Everything looks good! 4 operations, all 1,204 orders: 1,204 valid, 0 invalid, 0 unknown
    Everything looks good! 4 operations, the only order of the first 12 arrivals: 1 valid, 0 invalid, 0 unknown
    No verdict. 4 operations: no order was tried to its end.
    No verdict. 4 operations, the first order: 1 valid, 0 invalid, 0 unknown
    4 orders had no verdict:
      No read.

    No verdict. 4 operations, all 1,204 orders: 1,200 valid, 0 invalid, 4 unknown
    ");
}
