//! The scripts of the page: ES modules in `assets/page`, embedded without a build step. The page is
//! readable without them. They insert names and bodies as text nodes, never as markup.
//!
//! - `data.js` decodes the columns, and `causality.js` derives happens-before from them.
//! - `view.js` is the time axis, and `detail.js` selects what one frame shows of a million
//!   messages.
//! - `lanes.js`, `series.js`, `connections.js` and `logs.js` draw the panes of the time axis;
//!   `pointing.js` hit-tests them, and `filter.js` hides messages and hosts.
//! - `cluster.js` is the cluster view. `playback.js` is its clock and `scene.js` its state at a
//!   moment; `walls.js` and `layout.js` place the nodes; `ring.js`, `nodes.js`, `player.js` and
//!   `chosen.js` show them. `states.js` shows what nodes published, and `steps.js` the failure.
//!   `faults.js` writes a fault for a selection as a script statement.
//! - `frame.js` talks to the playground, `describe.js` has shared phrases, and `elements.js` helps
//!   with the DOM.
//! - `records.js` lists the history, and `merged.js` the logs, traffic and faults that `rows.js`
//!   decodes. `lines.js` keeps both as bytes, and `list.js` shows the lines in view.
//! - `checker.js` shows what the workload's checker saw, which `verdicts.js` finds.
//! - `live.js` follows a running test, `input.js` handles pointer and keys, `tabs.js` switches
//!   views, and `page.js` connects them all. `types.d.ts` has their shared types.

macro_rules! modules {
    ($($name:literal),* $(,)?) => {
        [$(($name, include_str!(concat!("../../assets/page/", $name)))),*]
    };
}

/// The modules by name.
pub(crate) const MODULES: &[(&str, &str)] = &modules![
    "causality.js",
    "checker.js",
    "chosen.js",
    "cluster.js",
    "connections.js",
    "data.js",
    "describe.js",
    "detail.js",
    "elements.js",
    "embedded.js",
    "faults.js",
    "filter.js",
    "frame.js",
    "input.js",
    "lanes.js",
    "layer.js",
    "layout.js",
    "lines.js",
    "list.js",
    "live.js",
    "logs.js",
    "merged.js",
    "nodes.js",
    "packed.js",
    "page.js",
    "playback.js",
    "player.js",
    "pointing.js",
    "records.js",
    "ring.js",
    "rows.js",
    "scene.js",
    "series.js",
    "source.js",
    "states.js",
    "steps.js",
    "tabs.js",
    "verdicts.js",
    "view.js",
    "walls.js",
];
