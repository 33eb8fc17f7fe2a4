//! Which folders a host shares with the real machine or with the other hosts, and who owns its
//! copies of the rest.

use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use glomers_launcher::{ServerCommand, UNPRIVILEGED_ID};
use glomers_plan::ClusterFile;
use glomers_plan::cluster_file::definition::Definition;
use glomers_plan::cluster_file::image::Image;
use glomers_plan::document::Mistake;
use glomers_world::folders::{Folders, SystemFolders};
use glomers_world::{MachineModel, visible_directory};

/// The folder beside the hosts' directories that has each volume of their run, at its own path.
pub const VOLUMES: &str = "volumes.root";
/// Each host needs its own, or the kernel's.
const RESERVED: [&str; 5] = ["/dev/shm", "/glomers-nodes", "/proc", "/sys", "/tmp"];

/// The folders of the host in `directory`, which runs these commands and starts with `image`.
pub(super) fn of(
    file: &ClusterFile,
    definition: &Definition,
    directory: &Path,
    commands: &[ServerCommand],
    image: Option<&Image>,
) -> Result<Folders, Mistake> {
    let (copies_all, root) = (definition.is_isolated, directory.with_file_name(VOLUMES));
    let directories = commands.iter().filter_map(|command| command.directory.as_deref());
    let shared = directories.chain([file.directory()]).filter(|_| !copies_all);
    let with_real = |visible: PathBuf| (visible.clone(), below(&root, &visible));
    let system = SystemFolders {
        shared: shared.map(Path::to_owned).collect(),
        copies_all,
        volumes: volumes(file, definition)?.into_iter().map(with_real).collect(),
        owner: commands.iter().any(|command| command.is_unprivileged).then_some(UNPRIVILEGED_ID),
    };
    // Scripts and links from `prepare` have the path at which it saw its directory.
    let aliases = image.and_then(Image::source).map(visible_directory).into_iter().collect();
    Ok(Folders { aliases, system: Some(system), ..Folders::default() })
}

/// The paths at which the hosts see the volumes. They are absolute, and have no links.
pub(super) fn volumes(
    file: &ClusterFile,
    definition: &Definition,
) -> Result<Vec<PathBuf>, Mistake> {
    let mut paths: Vec<PathBuf> = Vec::new();
    for (name, span) in &definition.volumes {
        let (name, mut path) = (name.strip_prefix("{here}/").unwrap_or(name), PathBuf::new());
        for part in file.directory().join(name).components() {
            match part {
                Component::ParentDir => _ = path.pop(),
                _ => path.push(part),
            }
            path = path.canonicalize().unwrap_or(path);
        }
        let problem = if name.contains([':', '{', '$']) || name.starts_with('~') {
            "a volume is one plain path, such as \"uploads\" or \"/srv/media\"".to_owned()
        } else if path.exists() && !path.is_dir() {
            format!("{} is a file, but a volume is a folder", path.display())
        } else if RESERVED.iter().any(|reserved| Path::new(reserved).starts_with(&path)) {
            format!("{} can't be a volume. Choose a folder of its own", path.display())
        } else if paths.iter().any(|other| other.starts_with(&path) || path.starts_with(other)) {
            format!("{} overlaps another volume", path.display())
        } else {
            paths.push(path);
            continue;
        };
        return Err(Mistake::new(file.text(), span.clone(), problem));
    }
    Ok(paths)
}

/// Creates the volumes for the first host of a run. They start as `prepare` has left them, or else
/// as copies of the real folders.
pub(super) fn create_volumes(folders: &Folders, prepared: &[Image]) -> io::Result<()> {
    let volumes = folders.system.iter().flat_map(|system| &system.volumes).enumerate();
    for (index, (visible, real)) in volumes.filter(|(_, it)| it.1.symlink_metadata().is_err()) {
        fs::create_dir_all(real)?;
        match prepared.get(index) {
            Some(image) => image.write(real)?,
            None if visible.exists() => Image::read(visible, MachineModel::Private)?.write(real)?,
            None => {}
        }
        // Root can still use them. Without the right to do this, it has no unprivileged hosts.
        let _result = give_away(real);
    }
    Ok(())
}

fn below(root: &Path, absolute: &Path) -> PathBuf {
    root.join(absolute.strip_prefix("/").unwrap_or(absolute))
}

/// Gives the unprivileged user what root has created at this path and below it.
#[cfg(unix)]
pub(super) fn give_away(path: &Path) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt, lchown};
    let metadata = fs::symlink_metadata(path)?;
    // Glomers creates no hard links, and the other name may be in the user's project.
    if metadata.uid() == 0 && (metadata.is_dir() || metadata.nlink() == 1) {
        lchown(path, Some(UNPRIVILEGED_ID), Some(UNPRIVILEGED_ID)).map_err(|error| {
            io::Error::other(format!(
                "can't give the node's files to user {UNPRIVILEGED_ID}: {error}. Run Glomers as an \
                 ordinary user."
            ))
        })?;
    }
    if metadata.is_dir() && [0, UNPRIVILEGED_ID].contains(&metadata.uid()) {
        fs::read_dir(path)?.try_for_each(|entry| give_away(&entry?.path()))?;
    }
    Ok(())
}

#[cfg(not(unix))]
pub(super) fn give_away(_path: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
