//! The settings of all workloads and faults, and which of them apply to a plan.

use glomers_plan::Plan;
use glomers_plan::settings::{Setting, SettingError};

use crate::nemeses;

/// A workload or fault that has a setting.
#[derive(Debug, Clone, Copy)]
pub struct SettingOwner {
    kind: OwnerKind,
    /// The name of the workload or fault.
    pub name: &'static str,
    /// The setting.
    pub setting: &'static Setting,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum OwnerKind {
    Workload,
    Fault,
}

/// Finds a setting by name among those of the plan's workload and faults.
///
/// # Errors
/// If the setting does not apply to this plan. The error says which workloads or faults it belongs
/// to.
pub fn find_setting(name: &str, plan: &Plan) -> Result<&'static Setting, SettingError> {
    let of_workload =
        glomers_workloads::of(plan).into_iter().flat_map(|workload| workload.settings);
    let faults = plan.nemesis.iter().filter_map(|fault| nemeses::find(fault));
    let of_faults = faults.flat_map(|fault| fault.settings);
    let setting = of_workload.chain(of_faults).copied().find(|setting| setting.name == name);
    setting.ok_or_else(|| inapplicable(name, &owners(name), plan))
}

/// Every workload and fault with a setting of that name.
pub fn owners(name: &str) -> Vec<SettingOwner> {
    settings().filter(|owner| owner.setting.name == name).collect()
}

/// Whether a setting of that name belongs to faults alone.
pub fn is_of_fault(name: &str) -> bool {
    owners(name).iter().all(|owner| owner.kind == OwnerKind::Fault)
}

/// Every setting, once for each workload or fault that has it.
pub fn settings() -> impl Iterator<Item = SettingOwner> {
    let workloads =
        glomers_workloads::all().map(|owner| (OwnerKind::Workload, owner.name, owner.settings));
    let faults = nemeses::definitions().map(|owner| (OwnerKind::Fault, owner.name, owner.settings));
    workloads.chain(faults).flat_map(|(kind, name, settings)| {
        settings.iter().map(move |setting| SettingOwner { kind, name, setting })
    })
}

fn inapplicable(name: &str, owners: &[SettingOwner], plan: &Plan) -> SettingError {
    let names = |kind: OwnerKind| {
        let of_kind = owners.iter().filter(|owner| owner.kind == kind);
        of_kind.map(|owner| owner.name).collect::<Vec<_>>().join(", ")
    };
    let (workloads, faults) = (names(OwnerKind::Workload), names(OwnerKind::Fault));
    let name = name.to_owned();
    match (workloads.is_empty(), faults.is_empty()) {
        (true, true) => SettingError::Unknown { name },
        (false, _) => SettingError::OfWorkload { name, workloads, workload: plan.workload.clone() },
        (true, false) => SettingError::OfFault { name, faults },
    }
}
