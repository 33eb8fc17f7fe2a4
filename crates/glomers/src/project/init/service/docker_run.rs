//! Reads the command line of `docker run`.

use std::path::Path;

use super::{Service, parse_ports};

/// The options of `docker run` that take no value.
const SHORT_SWITCHES: [char; 5] = ['d', 'i', 't', 'P', 'q'];
const LONG_SWITCHES: [&str; 14] = [
    "detach",
    "disable-content-trust",
    "init",
    "interactive",
    "no-healthcheck",
    "oom-kill-disable",
    "privileged",
    "publish-all",
    "quiet",
    "read-only",
    "rm",
    "sig-proxy",
    "tty",
    "use-api-socket",
];

/// The container that `docker run` starts in the folder `root`, given the words after `run`.
pub(in crate::project::init) fn of_docker_run(
    root: &Path,
    arguments: &[String],
) -> Option<Service> {
    let mut service = Service::default();
    let mut words = arguments.iter().map(String::as_str);
    service.image = loop {
        let word = words.next()?;
        if !word.starts_with('-') {
            break word.to_owned();
        }
        if let Some((option, attached)) = option_with_value(word) {
            service.set_option(root, option, attached.or_else(|| words.next())?);
        }
    };

    service.command = words.map(str::to_owned).collect();
    if service.name.is_empty() {
        service.name = service.image_parts().0.to_owned();
    }
    Some(service)
}

/// The name of an option of `docker run` that takes a value, and the value if the word has it.
fn option_with_value(word: &str) -> Option<(&str, Option<&str>)> {
    if let Some(long) = word.strip_prefix("--") {
        return match long.split_once('=') {
            Some((name, value)) => Some((name, Some(value))),
            None => (!LONG_SWITCHES.contains(&long)).then_some((long, None)),
        };
    }
    // Short options can be joined, as in `-dp 80:80`.
    let (name, rest) = word[1..].trim_start_matches(SHORT_SWITCHES).split_at_checked(1)?;
    Some((name, (!rest.is_empty()).then(|| rest.strip_prefix('=').unwrap_or(rest))))
}

impl Service {
    fn set_option(&mut self, root: &Path, option: &str, value: &str) {
        let path = |text: &str| {
            let prefixes = ["./", "$PWD/", "${PWD}/", "$(pwd)/"];
            root.join(prefixes.iter().find_map(|it| text.strip_prefix(it)).unwrap_or(text))
        };
        match option {
            "name" => value.clone_into(&mut self.name),
            "e" | "env" => {
                let reference = format!("${{{value}}}");
                let (name, value) = value.split_once('=').unwrap_or((value, &reference));
                self.variables.insert(name.to_owned(), value.to_owned());
            }
            "entrypoint" => self.entrypoint = vec![value.to_owned()],
            "env-file" => self.env_files.push(path(value)),
            "p" | "publish" => self.ports.extend(parse_ports(value).unwrap_or_default()),
            "v" | "volume" => {
                if let [source, target, ..] = Vec::from_iter(value.split(':'))[..] {
                    self.mount(path(source), target);
                }
            }
            "mount" => {
                let field = |names: &[&str]| {
                    let mut fields = value.split(',').filter_map(|field| field.split_once('='));
                    fields.find(|(name, _)| names.contains(name)).map(|(_, value)| value)
                };
                let target = field(&["target", "destination", "dst"]);
                if let Some((source, target)) = field(&["source", "src"]).zip(target) {
                    self.mount(path(source), target);
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use glomers_platform::shell;

    use super::*;

    fn read(line: &str) -> Option<Service> {
        of_docker_run(Path::new("/app"), &shell::split(line).unwrap())
    }

    #[test]
    fn each_spelling_of_an_option_is_read() {
        let line = "--rm -dp 5433:5432 --name=db --health-cmd 'pg_isready -q' -eA=1 --env B \
            --env-file ./db.env -v $PWD/sql:/sql:ro --mount type=bind,src=/a,dst=/b postgres:17 -F";
        let service = read(line).unwrap();
        assert_eq!((&*service.name, &*service.image), ("db", "postgres:17"));
        assert_eq!(service.ports, [(5433, 5432)]);
        assert_eq!(Vec::from_iter(service.variables.values()), ["1", "${B}"]);
        assert_eq!(service.env_files, [Path::new("/app/db.env")]);
        assert_eq!(Vec::from_iter(service.mounts.values()), ["/a", "/app/sql"].map(Path::new));
        assert_eq!(service.command, ["-F"]);

        assert_eq!(read("-d library/redis:7").unwrap().name, "redis");
        assert!(read("-d --name").is_none());
    }
}
