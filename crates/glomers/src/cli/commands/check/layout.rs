//! The options of `glomers check` that override the inferred layout of a file.

use clap::Args;
use glomers_check::Name;
use glomers_check::formats::{LayoutOptions, Order, Role, TimeUnit, UnknownName};

/// The layout options.
#[derive(Debug, Args)]
#[command(next_help_heading = "Layout")]
pub(super) struct LayoutArguments {
    /// Set the roles of fields, as in 'value=val,outcome=result'. This applies to JSON, CSV and
    /// EDN. The roles are index, type, process, function, key, value, input, output, reply,
    /// expected, new, outcome, success, timed-out, applied, found, error, time, call, return,
    /// duration and ignore.
    #[arg(
        long,
        value_name = "ROLE=FIELD,…",
        value_delimiter = ',',
        value_parser = parse_field,
        conflicts_with = "otlp"
    )]
    fields: Vec<(Role, Name)>,

    /// The unit of time fields whose names have none: s, ms, us or ns.
    #[arg(long, value_name = "UNIT", conflicts_with = "otlp")]
    time_unit: Option<TimeUnit>,

    /// Order entries by lines or by time. The default is lines, unless the times contradict them.
    #[arg(long, value_name = "ORDER", conflicts_with = "otlp")]
    order: Option<Order>,
}

#[derive(Debug, thiserror::Error)]
enum FieldError {
    #[error("expected ROLE=FIELD, such as value=val")]
    Syntax,
    #[error("the role {0}")]
    Role(#[from] UnknownName),
}

impl LayoutArguments {
    pub(super) fn options(&self) -> LayoutOptions {
        let mut options = LayoutOptions::default();
        options.fields.clone_from(&self.fields);
        options.time_unit = self.time_unit;
        options.order = self.order;
        options
    }
}

fn parse_field(text: &str) -> Result<(Role, Name), FieldError> {
    let (role, field) = text.split_once('=').ok_or(FieldError::Syntax)?;
    match field.trim().trim_start_matches(':') {
        "" => Err(FieldError::Syntax),
        field => Ok((role.trim().parse()?, Name::new(field))),
    }
}
