//! Finds the project of a recorded run on this machine.

use std::env;
use std::path::{Path, PathBuf};

use glomers_plan::project::project_root;
use glomers_platform::system;

use super::Project;
use crate::run_directory::manifest::NodeProgram;

/// The characters around a path in an argument, as in `--config=PATH` or a class path.
const SEPARATORS: [char; 7] = ['=', ':', ',', ';', ' ', '"', '\''];

/// A project's recorded root and its present one. The default changes no path.
#[derive(Debug, Default)]
pub struct Relocation {
    pub from: PathBuf,
    pub to: PathBuf,
}

impl Relocation {
    /// Chooses the first checkout that has the subject of a run: the one of the file that the user
    /// has `chosen`, the one that contains the `run`, or the one around the working directory.
    pub fn find(run: &Path, recorded: &NodeProgram, chosen: Option<&Path>) -> Self {
        let here = env::current_dir().unwrap_or_default();
        let root = project_root(&here);
        let nearby: Vec<&Path> = here.ancestors().take_while(|it| it.starts_with(root)).collect();
        let of_project = Project::read(run).and_then(|project| {
            let chosen = chosen.and_then(|file| project.root_above(file, &project.subject));
            let known = chosen.into_iter().chain(project.root_above(run, &project.run));
            let mut checkouts = known.chain(nearby.iter().map(PathBuf::from));
            let to = checkouts.find(|checkout| checkout.join(&project.subject).exists())?;
            Some(Self { from: project.root, to })
        });
        let mut lost = recorded.paths().filter(|path| is_lost(path));
        of_project
            .or_else(|| lost.find_map(|path| Self::by_suffix(path, &nearby)))
            .unwrap_or_default()
    }

    /// Looks for the longest end of a path in some directories. A replay file records no root.
    fn by_suffix(path: &Path, directories: &[&Path]) -> Option<Self> {
        let roots: Vec<&Path> = path.ancestors().skip(1).collect();
        roots.into_iter().rev().find_map(|from| {
            let suffix = path.strip_prefix(from).ok()?;
            let to = directories.iter().find(|directory| directory.join(suffix).exists())?;
            Some(Self { from: from.into(), to: to.into() })
        })
    }

    pub fn has_moved(&self) -> bool {
        self.from != self.to
    }

    /// The present form of a recorded path.
    pub(crate) fn path(&self, path: &Path) -> PathBuf {
        path.strip_prefix(&self.from).map_or_else(|_| path.to_owned(), |rest| self.to.join(rest))
    }

    /// A recorded program with its present paths, also within its arguments.
    pub fn program(&self, recorded: &NodeProgram) -> NodeProgram {
        let arguments = recorded.arguments.iter().map(|text| self.argument(text)).collect();
        NodeProgram { program: self.path(&recorded.program), arguments, ..*recorded }
    }

    /// Whether two texts are equal until each has its own root. The rest may differ because of the
    /// root's length, as when a test's runner cuts a line.
    pub fn explains(&self, recorded: &str, present: &str) -> bool {
        let [from, to] = [&self.from, &self.to].map(|root| root.to_string_lossy());
        let mut heads = recorded.match_indices(&*from).map(|(start, _)| &recorded[..start]);
        self.has_moved()
            && heads.any(|head| present.strip_prefix(head).is_some_and(|it| it.starts_with(&*to)))
    }

    fn argument(&self, text: &str) -> String {
        let [from, to] = [&self.from, &self.to].map(|root| root.to_string_lossy());
        let mut moved = text.to_owned();
        for (start, _) in text.rmatch_indices(&*from) {
            let end = start + from.len();
            let (before, after) = (&text[..start], &text[end..]);
            if (before.is_empty() || before.ends_with(SEPARATORS))
                && (after.is_empty() || after.starts_with('/') || after.starts_with(SEPARATORS))
            {
                moved.replace_range(start..end, &to);
            }
        }
        moved
    }
}

impl Project {
    /// The root of the checkout in which a recorded path is now at `present`.
    fn root_above(&self, present: &Path, recorded: &Path) -> Option<PathBuf> {
        let present = system::canonical(present).ok().filter(|path| path.ends_with(recorded))?;
        if recorded.is_absolute() {
            return Some(self.root.clone());
        }
        present.ancestors().nth(recorded.iter().count()).map(Path::to_owned)
    }
}

/// Whether even the directory of a recorded path is gone.
pub fn is_lost(path: &Path) -> bool {
    path.is_absolute() && path.parent().is_some_and(|directory| !directory.exists())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_move_explains_no_difference_before_the_root() {
        let relocation = Relocation { from: "/ci/app".into(), to: "/src".into() };
        assert!(relocation.explains("got 1 in /ci/app/te...", "got 1 in /src/test.py"));
        assert!(!relocation.explains("got 1 in /ci/app", "got 2 in /src"));
        assert!(!Relocation::default().explains("got 1", "got 2"));
    }

    #[test]
    fn only_whole_paths_in_an_argument_move() {
        let relocation = Relocation { from: "/my app".into(), to: "/src".into() };
        for (recorded, expected) in [
            ("/my app", "/src"),
            ("--config=/my app/my app", "--config=/src/my app"),
            ("/my app/a.jar:/my app:/lib", "/src/a.jar:/src:/lib"),
            ("/my apple", "/my apple"),
            ("http://api/my app", "http://api/my app"),
        ] {
            assert_eq!(relocation.argument(recorded), expected);
            assert_eq!(Relocation::default().argument(recorded), recorded);
        }
    }
}
