//! The keys `vary` and `rolling`: settings with several values, and their changes during a run.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use glomers_protocol::NodeId;
use glomers_text::joined;
use serde::{Deserialize, Serialize};

use crate::Plan;

/// The value of each setting, by name. A setting without an entry has its default.
pub type Values = BTreeMap<String, String>;

/// A key `vary.NAME`.
#[derive(Debug, Clone)]
pub struct VariedSetting {
    pub name: String,
    /// At least one. The last is the default.
    pub values: Vec<String>,
    /// The index of the role that has the key.
    pub(crate) role: usize,
    /// `None` if a host must keep its value for the whole run.
    pub rolling: Option<Rolling>,
    /// The position of its name in the file.
    pub(super) span: Range<usize>,
}

/// A key `rolling.NAME`: the changes that the servers must survive. Each includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rolling {
    /// To the next value.
    Upgrade,
    /// Back to the previous value, while another host still has that.
    Rollback,
    /// Back to the previous value at any time.
    Downgrade,
}

/// A setting and one of its values, written as `NAME=VALUE`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assignment {
    pub name: String,
    pub value: String,
}

/// Follows the values of a run's hosts, and refuses the changes that they need not survive.
///
/// Scripts and episodes both pass through it, so no shrink can turn a bug into an unsupported
/// downgrade.
#[derive(Debug)]
pub struct Rollout {
    /// Each setting, with the index of the value on each host of its role.
    settings: Vec<(VariedSetting, BTreeMap<NodeId, usize>)>,
}

impl VariedSetting {
    pub fn default_value(&self) -> &str {
        self.values.last().expect("the parser refuses an empty list")
    }

    /// The index of the value with which the hosts of a plan start.
    pub fn index_in(&self, plan: &Plan) -> usize {
        let index = plan.varied.get(&self.name).and_then(|value| self.index_of(value).ok());
        index.unwrap_or(self.values.len() - 1)
    }

    pub fn assignment(&self, index: usize) -> Assignment {
        Assignment { name: self.name.clone(), value: self.values[index].clone() }
    }

    fn index_of(&self, value: &str) -> Result<usize, String> {
        let index = self.values.iter().position(|known| known == value);
        let values = || joined(&self.values, ", ");
        index.ok_or_else(|| format!("`vary.{}` lists only {}", self.name, values()))
    }
}

impl Rolling {
    pub(super) const NAMES: [(&str, Self); 3] =
        [("upgrade", Self::Upgrade), ("rollback", Self::Rollback), ("downgrade", Self::Downgrade)];
}

impl fmt::Display for Rolling {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(Self::NAMES[*self as usize].0)
    }
}

impl fmt::Display for Assignment {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}={}", self.name, self.value)
    }
}

impl Rollout {
    /// The start of a run.
    pub fn of(plan: &Plan) -> Self {
        let mut settings = Vec::new();
        for setting in plan.varied_settings() {
            let index = setting.index_in(plan);
            let hosts = plan.hosts_of(setting).into_iter().map(|host| (host, index)).collect();
            settings.push((setting.clone(), hosts));
        }
        Self { settings }
    }

    /// Gives a host a value.
    ///
    /// # Errors
    /// Why the cluster file does not allow that.
    pub fn change(&mut self, host: &NodeId, change: &Assignment) -> Result<(), String> {
        let Assignment { name, value } = change;
        let Some((setting, hosts)) = self.settings.iter_mut().find(|it| it.0.name == *name) else {
            return Err(missing_key(name));
        };
        let new = setting.index_of(value)?;
        let Some(&old) = hosts.get(host) else {
            return Err(format!("`vary.{name}` is not a key of the role of {host}"));
        };

        let old_value = &setting.values[old];
        if old.abs_diff(new) > 1 {
            return Err(format!(
                "{host} has {name}={old_value}, and can change only to a neighbor in `vary.{name}`"
            ));
        }
        let needed = if new >= old {
            Rolling::Upgrade
        } else if hosts.values().any(|other| *other == new) {
            Rolling::Rollback
        } else {
            Rolling::Downgrade
        };
        if setting.rolling < Some(needed) {
            return Err(format!(
                "{host} has {name}={old_value}, so this change needs `rolling.{name} = \
                 \"{needed}\"` in the cluster file"
            ));
        }

        hosts.insert(host.clone(), new);
        Ok(())
    }
}

impl Plan {
    /// The keys `vary` of its cluster file.
    pub fn varied_settings(&self) -> &[VariedSetting] {
        self.cluster_definition().map_or(&[], |definition| &definition.varied)
    }

    /// The hosts on which a setting may change.
    pub fn hosts_of(&self, setting: &VariedSetting) -> Vec<NodeId> {
        let Some(definition) = self.cluster_definition() else { return Vec::new() };
        let indices = definition.roles[setting.role].hosts.clone();
        indices.map_while(|index| self.nodes.get(index).cloned()).collect()
    }

    /// The values with which its hosts start, except for defaults.
    pub fn non_default_values(&self) -> Vec<Assignment> {
        let values = self.varied_settings().iter().map(|it| (it.assignment(it.index_in(self)), it));
        values.filter(|(own, it)| own.value != it.default_value()).map(|(own, _)| own).collect()
    }

    /// Checks that the cluster file lists the plan's values.
    pub fn check_varied(&self) -> Result<(), String> {
        if self.has_unknown_cluster() {
            return Ok(());
        }
        for (name, value) in &self.varied {
            let setting = self.varied_settings().iter().find(|setting| setting.name == *name);
            let index = setting.ok_or_else(|| missing_key(name)).and_then(|it| it.index_of(value));
            index.map_err(|problem| format!("the run has {name}={value}, but {problem}"))?;
        }
        Ok(())
    }
}

fn missing_key(name: &str) -> String {
    format!("there is no key `vary.{name}` in a cluster file")
}
