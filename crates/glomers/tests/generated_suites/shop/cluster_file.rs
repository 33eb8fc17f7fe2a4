//! The cluster file of a scenario.

use super::design::Design;
use super::scenario::{Faults, Operation, Scenario};
use super::store::{Store, postgresql_host, redis_host};
use super::variation::Variation;

pub(super) fn cluster_file(scenario: &Scenario) -> String {
    cluster_file_with_store(scenario, store_host(scenario))
}

/// `store` is the table of the store's host.
pub(super) fn cluster_file_with_store(scenario: &Scenario, store: String) -> String {
    let designs = || scenario.operations.iter().map(|operation| operation.design);
    let has_api = !scenario.has(Variation::Library) && !scenario.has(Variation::Loopback);
    let has_worker = designs().any(Design::has_worker)
        || scenario.has(Variation::Heartbeat)
        || scenario.has(Variation::ScheduledJob)
        || scenario.has(Variation::BackgroundJobs);

    let mut hosts = vec![store];
    if has_api {
        let api = server("api", &application(scenario, "api"));
        hosts.push(format!("{api}needs = ['{}']\n", scenario.store.host()));
    }
    if has_worker {
        let run = application(scenario, "worker");
        // The API of a real store creates its tables.
        let needed = if has_api { "api" } else { scenario.store.host() };
        hosts.push(format!("[host.worker]\nrun = '{run}'\nneeds = ['{needed}']\n"));
    }

    let faults = if scenario.faults == Faults::Kills { "'reset', 'kill'" } else { "'reset'" };
    let mut text = "version = 4\n".to_owned();
    for host in hosts {
        text += &format!("{host}faults = [{faults}]\n");
    }
    if designs().any(Design::has_provider) {
        text += &server("provider", "./shop provider");
        text += "state = 'cat charges'\nfaults = ['reset']\n";
    }
    text + &test_table(scenario)
}

/// The table of a host that runs one of the shop's own servers.
pub(super) fn server(name: &str, run: &str) -> String {
    format!("[host.{name}]\nrun = '{run}'\nready.log = 'listening'\n")
}

fn store_host(scenario: &Scenario) -> String {
    match scenario.store {
        Store::Builtin => {
            let host = server("store", &command(scenario, "./shop store"));
            format!("{host}state = '{}'\n", command(scenario, "./shop state"))
        }
        Store::PostgreSql => postgresql_host(scenario.has(Variation::Tls)),
        Store::Redis => redis_host(!scenario.has(Variation::NoSync)),
    }
}

fn test_table(scenario: &Scenario) -> String {
    let mut run = format!("{} {:?}", command(scenario, "./shop suite"), scenario.format);
    for operation in scenario.operations.iter().filter(|operation| operation.is_asserted) {
        run += &format!(" assert-{}", operation.name);
    }
    scenario.format.test_table(&run, scenario.has(Variation::CaseKey)) + "faults = ['reset']\n"
}

fn application(scenario: &Scenario, role: &str) -> String {
    match scenario.store {
        Store::Builtin => command(scenario, &format!("./shop {role}")),
        store => command(scenario, &format!("python3 {{here}}/python/main.py {role} {store:?}")),
    }
}

/// Appends the variations and the operations.
fn command(scenario: &Scenario, start: &str) -> String {
    let mut words = vec![start.to_owned()];
    words.extend(scenario.variations.iter().map(|variation| format!("{variation:?}")));
    for Operation { name, design, .. } in &scenario.operations {
        words.push(format!("{design:?}={name}"));
    }
    words.join(" ")
}
