//! Which of the real machine's folders a host shares, and who owns its copies of the others.

use std::path::Path;

use glomers_world::internal::folders::{Folders, SystemFolders};
use glomers_world::visible_directory;

use super::command::ServerCommand;
use crate::plan::ClusterFile;
use crate::plan::cluster_file::image::Image;

/// The user and the group of unprivileged servers. Linux reserves this ID for a user who owns no
/// files.
#[doc(hidden)]
pub const UNPRIVILEGED_ID: u32 = 65_534;

/// The folders of a host that runs these commands, and starts with the files of `image`.
pub(super) fn of(file: &ClusterFile, commands: &[ServerCommand], image: Option<&Image>) -> Folders {
    let directories = commands.iter().filter_map(|command| command.directory.as_deref());
    let shared = directories.chain([file.directory()]).map(Path::to_owned).collect();
    let owner = commands.iter().any(|command| command.is_unprivileged).then_some(UNPRIVILEGED_ID);
    // Scripts and links from `prepare` have the path at which it saw its directory.
    let aliases = image.and_then(Image::source).map(visible_directory).into_iter().collect();
    Folders { aliases, system: Some(SystemFolders { shared, owner }) }
}
