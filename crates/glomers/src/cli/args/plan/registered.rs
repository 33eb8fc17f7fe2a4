//! The options that belong to one workload or one fault. They come from the registries.

use std::collections::BTreeMap;

use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use glomers_plan::Plan;
use glomers_run::registry;
use glomers_run::registry::SettingOwner;

use crate::cli::args::sources::{Sources, warn};
use crate::cli::error::CliError;
use crate::execution::KAFKA_WITHOUT_TXN;

/// The settings on the command line: name and value as typed.
#[derive(Debug, Clone, Default)]
pub(super) struct RegisteredArguments {
    typed: BTreeMap<&'static str, String>,
    sends_txn: bool,
}

/// Maelstrom accepts these with every workload.
const ACCEPTED_BY_ALL: [&str; 5] =
    ["topology", "consistency-models", "key-count", MAX_TXN_LENGTH, "max-writes-per-key"];
const MAX_TXN_LENGTH: &str = "max-txn-length";
/// Kafka nodes support transactions, but Maelstrom never sends them any.
const KAFKA: &str = "kafka";
/// The option that enables these transactions, and their default length, which is that of other
/// workloads.
const TXN: &str = "txn";
const DEFAULT_TXN_LENGTH: &str = "4";

impl RegisteredArguments {
    /// Leaves out the options that `plan` has no use for: silently those of `glomers.toml`, which
    /// serves many workloads, and with a warning those that Maelstrom accepts with any workload.
    ///
    /// # Errors
    /// If the command line has an invalid value for such an option.
    pub(super) fn without_unused(
        &self,
        plan: &Plan,
        sources: &mut Sources,
    ) -> Result<Self, CliError> {
        let is_kafka = plan.workload == KAFKA;
        let with_workload = format!("with -w {}", plan.workload);
        let mut used = Self { typed: BTreeMap::new(), sends_txn: self.sends_txn && is_kafka };
        if !is_kafka {
            sources.warn_unused(&[TXN], &with_workload);
            sources.remove(TXN);
        }
        for (&name, value) in &self.typed {
            let lacks_txn = is_kafka && name == MAX_TXN_LENGTH && !self.sends_txn;
            let is_used = registry::find_setting(name, plan).is_ok() && !lacks_txn;
            let is_typed = sources.is_typed(name);
            // `apply` refuses the other typed options, and names their workloads.
            if is_used || is_typed && !ACCEPTED_BY_ALL.contains(&name) {
                used.typed.insert(name, value.clone());
                continue;
            }
            if is_typed {
                registry::owners(name)[0].setting.check(value)?;
            }
            if lacks_txn {
                // It stays on the stored command line, so that the results have the warning too.
                warn(KAFKA_WITHOUT_TXN);
            } else {
                sources.warn_unused(&[name], &with_workload);
                sources.remove(name);
            }
        }
        Ok(used)
    }

    /// Adds the options to a plan whose workload and faults are set.
    ///
    /// # Errors
    /// If a value is invalid, or an option belongs to another workload or fault.
    pub(super) fn apply(&self, mut plan: Plan) -> Result<Plan, CliError> {
        let default_length = self.sends_txn.then_some((MAX_TXN_LENGTH, DEFAULT_TXN_LENGTH));
        let typed = self.typed.iter().map(|(name, value)| (*name, value.as_str()));
        for (name, value) in default_length.into_iter().chain(typed) {
            plan.settings.set(registry::find_setting(name, &plan)?, value)?;
        }
        Ok(plan)
    }
}

impl Args for RegisteredArguments {
    fn augment_args(mut command: Command) -> Command {
        let mut seen: Vec<&str> = Vec::new();
        for SettingOwner { setting, .. } in registry::settings() {
            if seen.contains(&setting.name) {
                continue;
            }
            seen.push(setting.name);
            let owners = registry::owners(setting.name);
            let have_one_default =
                owners.iter().all(|owner| owner.setting.default == setting.default);
            let owner = |owner: &SettingOwner| match have_one_default {
                true => owner.name.to_owned(),
                false => format!("{} (default: {})", owner.name, owner.setting.default),
            };
            let default = if have_one_default {
                format!("; default: {}", setting.default)
            } else {
                String::new()
            };
            let owners: Vec<String> = owners.iter().map(owner).collect();
            let help = format!("{} [{}{default}]", setting.doc, owners.join(", "));
            command = command.arg(
                Arg::new(setting.name)
                    .long(setting.name)
                    .value_name(setting.value_name())
                    .help(help)
                    .value_parser(|value: &str| Ok::<_, String>(value.to_owned())),
            );
        }
        command.arg(
            Arg::new(TXN)
                .long(TXN)
                .action(ArgAction::SetTrue)
                .help("Also send transactions of up to --max-txn-length operations [kafka]"),
        )
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for RegisteredArguments {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut arguments = Self::default();
        arguments.update_from_arg_matches(matches)?;
        Ok(arguments)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        for SettingOwner { setting, .. } in registry::settings() {
            if let Some(value) = matches.get_one::<String>(setting.name) {
                self.typed.insert(setting.name, value.clone());
            }
        }
        self.sends_txn |= matches.get_one(TXN) == Some(&true);
        Ok(())
    }
}
