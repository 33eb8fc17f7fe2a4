use glomers_run::requests::samples::{queries, request};

use super::*;

fn describe(points: &[Point]) -> Vec<String> {
    let requests = points.iter().filter(|point| point.kind == PointKind::Request);
    requests.map(|point| point.to_string().replace("api → store ", "")).collect()
}

fn points_of(entries: &[Entry], with_other_seed: &[Entry]) -> Vec<Point> {
    let vocabulary = Vocabulary::new(entries, with_other_seed);
    points(&[], entries, &[], |entry| vocabulary.words(entry))
}

#[test]
fn different_statements_with_one_name_are_different_points() {
    const POLL: &str = "SELECT id FROM products WHERE is_new";
    let entries = queries(&[
        POLL,
        POLL,
        "SELECT price FROM products WHERE id = 1",
        "SELECT price FROM products WHERE id = 2",
        "DELETE FROM carts WHERE id = 1",
    ]);
    let points = points_of(&entries, &entries);
    let [_, price, delete] = &points[..] else { panic!("{points:?}") };
    assert_eq!(
        [&price.words, &delete.words],
        ["SELECT … FROM products #907b", "DELETE FROM carts"]
    );

    // Its trigger does not count the polls, but one without a digest still does.
    assert_eq!(Vec::from_iter(price.occurrences.iter().map(|(count, _)| *count)), [1, 2]);
    assert!(entries[0].has_name("SELECT … FROM products") && !entries[0].has_name(&price.words));
    let later = queries(&[POLL, "SELECT price FROM products WHERE id = 3"]);
    assert_eq!(price.counterpart(&[], &later, &[]).unwrap().occurrences, [(1, later[2].at)]);
}

#[test]
fn a_digest_that_changes_with_the_seed_is_left_out() {
    let one = queries(&["SELECT plum FROM items", "SELECT pear FROM items"]);
    let other = queries(&["SELECT lime FROM items", "SELECT kiwi FROM items"]);
    assert_eq!(describe(&points_of(&one, &other)), ["\"SELECT … FROM items\""]);
}

#[test]
fn transactions_with_the_same_last_statement_have_different_commits() {
    let transaction = |write| ["BEGIN", write, "INSERT INTO audit VALUES (1)", "COMMIT"];
    let entries =
        queries(&["UPDATE carts SET n = 1", "UPDATE stock SET n = 1"].map(transaction).concat());
    let mut commits = points_of(&entries, &entries);
    commits.retain(|point| point.kind == PointKind::Request && point.words == "COMMIT");
    assert_eq!(
        describe(&commits),
        ["\"COMMIT\" of carts and audit", "\"COMMIT\" of stock and audit"]
    );
    assert_eq!(commits[1].counterpart(&[], &entries, &[]).as_ref(), Some(&commits[1]));
}

#[test]
fn each_route_has_its_own_commit_even_without_a_sync() {
    let mut entries = Vec::new();
    for (second, route) in [(7, "POST /orders"), (8, "POST /refunds")] {
        let mut call = request("POST", second).request;
        (call.name, call.dest) = (route.to_owned(), "api".into());
        entries.push(call.clone());
        entries.extend(queries(&["COMMIT"]).into_iter().filter(|entry| !is_sync(entry)));
        call.is_reply = true;
        entries.push(call);
    }

    let commits = points_of(&entries, &entries).into_iter().filter(|it| it.words == "COMMIT");
    let routes = Vec::from_iter(commits.filter_map(|point| point.context.within));
    assert_eq!(routes, ["POST /orders", "POST /refunds"]);
}

#[test]
fn a_read_is_a_point_of_its_own_in_each_route_that_writes() {
    const READ: &str = "SELECT owner FROM sessions";
    let mut entries = Vec::new();
    let routes: [(_, &[_]); 3] =
        [("GET /a", &[READ]), ("GET /b", &[READ]), ("POST /notes", &[READ, "COMMIT"])];
    for (second, (route, statements)) in (7..).zip(routes) {
        let mut call = request("GET", second).request;
        (call.name, call.dest) = (route.to_owned(), "api".into());
        entries.push(call.clone());
        entries.extend(
            queries(statements).into_iter().filter(|it| !is_sync(it) || it.name == "COMMIT"),
        );
        call.is_reply = true;
        entries.push(call);
    }

    let reads =
        points_of(&entries, &entries).into_iter().filter(|it| it.words.contains("sessions"));
    let reads = Vec::from_iter(reads.map(|it| (it.context.within, it.occurrences.len())));
    assert_eq!(reads, [(None, 2), (Some("POST /notes".to_owned()), 1)]);
}
