//! The statistics of a private machine and its processes. Servers report them to each other and
//! size their caches by them, so they must be the same in every run.

use std::fmt::Write as _;

use crate::linux::kernel::Id;

pub(crate) const MEMORY_KIB: u64 = 4 << 20;
pub(crate) const FREE_MEMORY_KIB: u64 = 3 << 20;
/// The resident and the virtual size of every process.
pub(crate) const RESIDENT_KIB: u64 = 32 << 10;
const VIRTUAL_KIB: u64 = 256 << 10;
pub(crate) const DISK_BYTES: u64 = 64 << 30;
pub(crate) const FREE_DISK_BYTES: u64 = 48 << 30;
const PAGE_KIB: u64 = 4;

/// The content of a file in `/proc` that describes the whole machine.
pub(crate) fn of_machine(name: &str, uptime_s: u64) -> Option<String> {
    Some(match name {
        "meminfo" => {
            let sizes = [
                ("MemTotal", MEMORY_KIB),
                ("MemFree", FREE_MEMORY_KIB),
                ("MemAvailable", FREE_MEMORY_KIB),
                ("Buffers", 0),
                ("Cached", 0),
                ("SwapTotal", 0),
                ("SwapFree", 0),
                ("Hugepagesize", 2048),
            ];
            sizes.map(|(name, kib)| format!("{name}: {kib} kB\n")).concat()
        }
        "loadavg" => "0.00 0.00 0.00 1/1 1\n".to_owned(),
        "uptime" => format!("{uptime_s}.00 0.00\n"),
        "vmstat" | "diskstats" | "net/netstat" | "net/snmp" => String::new(),
        "pressure/cpu" | "pressure/memory" | "pressure/io" => ["some", "full"]
            .map(|tasks| format!("{tasks} avg10=0.00 avg60=0.00 avg300=0.00 total=0\n"))
            .concat(),
        "sys/fs/file-nr" => format!("1024\t0\t{}\n", i64::MAX),
        "net/sockstat" => "sockets: used 0\nTCP: inuse 0 orphan 0 tw 0 alloc 0 mem 0\n".to_owned(),
        // Readers skip two lines of headings.
        "net/dev" => format!("Inter-|\n face |\n    lo:{}\n", " 0".repeat(16)),
        _ => return None,
    })
}

/// The content of a file in the `/proc` directory of a process or thread. `real` reads the kernel's
/// version, and `id_of` translates the kernel's ids.
pub(crate) fn of_process(
    name: &str,
    real: impl FnOnce() -> Option<String>,
    id_of: impl Fn(i64) -> Id,
) -> Option<String> {
    let translate = |text: &str| text.trim().parse().map_or(0, &id_of).to_string();
    Some(match name {
        "stat" => stat(&real()?, translate)?,
        "status" => status(&real()?, translate),
        "statm" => format!("{} {} 0 0 0 0 0\n", VIRTUAL_KIB / PAGE_KIB, RESIDENT_KIB / PAGE_KIB),
        "io" => [
            "rchar",
            "wchar",
            "syscr",
            "syscw",
            "read_bytes",
            "write_bytes",
            "cancelled_write_bytes",
        ]
        .map(|name| format!("{name}: 0\n"))
        .concat(),
        "schedstat" => "0 0 0\n".to_owned(),
        "smaps" | "smaps_rollup" => String::new(),
        _ => return None,
    })
}

/// The fields are numbered as in proc_pid_stat(5).
fn stat(real: &str, translate: impl Fn(&str) -> String) -> Option<String> {
    // The name, in parentheses, may contain any character.
    let (id, rest) = real.split_once(' ')?;
    let (name, fields) = rest.rsplit_once(')')?;
    let mut text = format!("{} {name})", translate(id));
    for (number, field) in (3..).zip(fields.split_ascii_whitespace()) {
        let field = match number {
            3 => "R".to_owned(),
            // The parent, the group and the session.
            4..=6 => translate(field),
            23 => (VIRTUAL_KIB << 10).to_string(),
            24 => (RESIDENT_KIB / PAGE_KIB).to_string(),
            // The number of threads, the memory limit, addresses and signals.
            20 | 25..=28 | 31..=34 | 38 | 45..=51 => field.to_owned(),
            _ => "0".to_owned(),
        };
        let _infallible = write!(text, " {field}");
    }
    Some(text + "\n")
}

fn status(real: &str, translate: impl Fn(&str) -> String) -> String {
    let line = |line: &str| {
        let (name, value) = line.split_once(":\t")?;
        let value = match name {
            "State" => "R (running)".to_owned(),
            "Tgid" | "Pid" | "PPid" => translate(value),
            "VmPeak" | "VmSize" => format!("{VIRTUAL_KIB} kB"),
            "VmHWM" | "VmRSS" | "RssAnon" => format!("{RESIDENT_KIB} kB"),
            _ if value.ends_with(" kB") => "0 kB".to_owned(),
            "TracerPid" | "voluntary_ctxt_switches" | "nonvoluntary_ctxt_switches" => {
                "0".to_owned()
            }
            "Name" | "Umask" | "Uid" | "Gid" | "Groups" | "Threads" | "SigPnd" | "ShdPnd"
            | "SigBlk" | "SigIgn" | "SigCgt" => value.to_owned(),
            _ if name.starts_with("Cap") => value.to_owned(),
            _ => return None,
        };
        Some(format!("{name}:\t{value}\n"))
    };
    real.lines().filter_map(line).collect()
}

/// A random UUID, as in `/proc/sys/kernel/random/uuid`.
pub(crate) fn uuid(mut bytes: [u8; 16]) -> String {
    (bytes[6], bytes[8]) = (bytes[6] & 0x0f | 0x40, bytes[8] & 0x3f | 0x80);
    let hex = format!("{:032x}", u128::from_be_bytes(bytes));
    [0..8, 8..12, 12..16, 16..20, 20..32].map(|part| &hex[part]).join("-") + "\n"
}
