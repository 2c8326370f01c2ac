//! Parses a hotfix: an edit of one environment variable, limit or constraint of a service, as an operator types it.
//!
//! Error messages never repeat text that may be the value of an environment variable.

use crate::reference::Platform;
use crate::text::redacted::Redacted;
use crate::text::{clean, size};

/// The longest `NAME=VALUE` that Linux passes to a program, in bytes.
const LONGEST: usize = 128 * 1024 - 1;
/// The smallest memory limit with which Docker starts a container, in bytes. Swarm itself accepts smaller limits.
const LEAST_MEMORY: u64 = 6 << 20;
/// The maximum length of a placement constraint, in bytes.
const LONGEST_CONSTRAINT: usize = 1024;
const CPU: u64 = 1_000_000_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Hotfix {
    /// Sets the image, and the platforms that it supports if they are known.
    Image {
        image: String,
        platforms: Option<Vec<Platform>>,
    },
    SetVariable {
        name: String,
        value: Redacted,
    },
    RemoveVariable(String),
    /// Sets the memory limit, in bytes; 0 removes the limit.
    LimitMemory(u64),
    /// Sets the CPU limit, in billionths of a CPU; 0 removes the limit.
    LimitCpu(u64),
    /// Adds a placement constraint, replacing any constraint that requires a different value for the same key.
    AddConstraint(String),
    RemoveConstraint(String),
    /// Sets the shell command of the health check, or turns the check off.
    HealthCheck(Option<Redacted>),
    /// Mounts the secret `name` as the file `target`, in place of any secret that is there.
    AddSecret {
        name: String,
        target: String,
    },
    RemoveSecret(String),
    /// Replaces the service's registry credentials with the operator's credentials.
    SendLogin,
}

/// The current values of the settings that a hotfix (an edit without a stack file) can change in a service. Environment
/// variables are listed by name only, `memory` is in bytes, and `cpu` in billionths of a CPU.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HotfixTargets {
    pub variables: Vec<String>,
    pub memory: u64,
    pub cpu: u64,
    pub constraints: Vec<String>,
    /// The name of each secret, and of its file.
    pub secrets: Vec<(String, String)>,
}

impl Hotfix {
    /// Parses an environment variable written as `NAME=VALUE`.
    pub fn variable(text: &str) -> Result<Self, String> {
        let (name, value) = text.split_once('=').ok_or("write an environment variable as NAME=VALUE")?;
        if name.is_empty() || name.contains(|letter: char| letter.is_whitespace() || letter.is_control()) {
            return Err("an environment variable needs a name without spaces before the `=`".to_owned());
        }
        if text.len() > LONGEST || value.contains('\0') {
            return Err(format!("an environment variable is limited to {LONGEST} bytes, and cannot contain NUL"));
        }
        Ok(Self::SetVariable { name: name.to_owned(), value: Redacted::new(value) })
    }

    /// Parses a health check's shell command. `none` turns the check off.
    pub fn health_check(text: &str) -> Result<Self, String> {
        match text.trim() {
            "" => Err("write the health check's command, or `none` to turn it off".to_owned()),
            "none" => Ok(Self::HealthCheck(None)),
            command => Ok(Self::HealthCheck(Some(Redacted::new(command)))),
        }
    }

    /// Parses `NAME`, or `source=NAME,target=FILE` as Docker does.
    pub fn secret(text: &str) -> Result<Self, String> {
        let (mut name, mut target) = (None, None);
        for part in text.trim().split(',') {
            match part.split_once('=') {
                None => name = Some(part),
                Some(("source" | "src", value)) => name = Some(value),
                Some(("target", value)) => target = Some(value),
                Some(_) => return Err("write a secret as NAME, or as source=NAME,target=FILE".to_owned()),
            }
        }
        let name = name.filter(|name| !name.is_empty()).ok_or("the secret needs a name")?;
        Ok(Self::AddSecret { name: name.to_owned(), target: target.unwrap_or(name).to_owned() })
    }

    /// Parses a memory limit as Docker does: `512M`, `512MB` and `512MiB` are the same.
    pub fn memory(text: &str) -> Result<Self, String> {
        let lower = text.trim().to_ascii_lowercase();
        let short = lower.strip_suffix("ib").or(lower.strip_suffix('b')).unwrap_or(&lower);
        let binary = if short.ends_with(['k', 'm', 'g']) { &format!("{short}ib") } else { &lower };
        match size::read(binary).filter(|bytes| i64::try_from(*bytes).is_ok()) {
            Some(0) if !short.contains(|digit| matches!(digit, '1'..='9')) => Ok(Self::LimitMemory(0)),
            Some(bytes @ LEAST_MEMORY..) => Ok(Self::LimitMemory(bytes)),
            Some(_) => {
                Err(format!("`{}` is less than the 6M that a container needs; is the unit missing?", clean(text)))
            }
            None => Err(format!("`{}` is not a size such as 512M or 1.5G, or 0 for no limit", clean(text))),
        }
    }

    /// Validates `KEY==VALUE` or `KEY!=VALUE`, and returns the constraint without spaces around its key and value.
    pub fn constraint(text: &str) -> Result<String, String> {
        if text.len() > LONGEST_CONSTRAINT || text.contains(char::is_control) {
            return Err(format!("a constraint must be one line of at most {LONGEST_CONSTRAINT} bytes"));
        }
        for operator in ["==", "!="] {
            if let Some((key, value)) = text.trim().split_once(operator)
                && !key.is_empty()
                && !value.is_empty()
                && !value.contains('=')
            {
                return Ok(format!("{}{operator}{}", key.trim(), value.trim()));
            }
        }
        Err(format!("`{}` is not a constraint such as node.hostname==worker-1 or node.role!=manager", clean(text)))
    }

    /// Adds or removes this hotfix's constraint. Other kinds of hotfix leave `constraints` unchanged.
    pub fn edit_constraints(&self, constraints: &mut Vec<String>) {
        let plain = |text: &str| Self::constraint(text).unwrap_or_else(|_| text.to_owned());
        match self {
            Self::RemoveConstraint(rule) => constraints.retain(|own| plain(own) != plain(rule)),
            Self::AddConstraint(rule) if constraints.iter().all(|own| plain(own) != *rule) => {
                // A node's address can be in several subnets, so several `node.ip` constraints can hold at once.
                if let Some((key, _)) = rule.split_once("==")
                    && key != "node.ip"
                {
                    constraints.retain(|own| !plain(own).starts_with(&format!("{key}==")));
                }
                constraints.push(rule.clone());
            }
            _ => {}
        }
    }

    /// Parses a CPU limit such as `0.5`, from 0.01 to 1024 CPUs, or 0 for no limit.
    pub fn cpu(text: &str) -> Result<Self, String> {
        let number = text.trim();
        // Reuse the size parser: a gigabyte has a billion bytes, just as a CPU has a billion shares.
        let shares = size::read(&format!("0{number}gb"))
            .filter(|_| number.contains(|character: char| character.is_ascii_digit()));
        match shares {
            Some(shares) if shares == 0 || (CPU / 100..=CPU * 1024).contains(&shares) => Ok(Self::LimitCpu(shares)),
            _ => Err(format!("`{}` is not a number of CPUs from 0.01 to 1024, or 0 for no limit", clean(text))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constraints_are_compared_without_their_blanks() {
        let add = |text| Hotfix::AddConstraint(Hotfix::constraint(text).unwrap());
        for (edit, after) in [
            (add("node.hostname==a"), &["node.hostname == a"][..]),
            (add(" node.hostname == b"), &["node.hostname==b"]),
            (add("node.role != manager"), &["node.hostname == a", "node.role!=manager"]),
            (Hotfix::RemoveConstraint("node.hostname==a".into()), &[]),
        ] {
            let mut constraints = vec!["node.hostname == a".to_owned()];
            edit.edit_constraints(&mut constraints);
            assert_eq!(constraints, after);
        }
        for text in ["", "worker-1", "node.hostname=a", " == a", "node.hostname== ", "a===b", "a==b\nc"] {
            assert!(Hotfix::constraint(text).is_err(), "{text}");
        }
    }

    #[test]
    fn limits_are_read_as_docker_reads_them() {
        for text in ["512M", "512mb", " 512 MiB", "0.5g", "536870912"] {
            assert_eq!(Hotfix::memory(text), Ok(Hotfix::LimitMemory(512 << 20)), "{text}");
        }
        assert_eq!(Hotfix::memory("0"), Ok(Hotfix::LimitMemory(0)));
        assert_eq!(Hotfix::cpu(".5"), Ok(Hotfix::LimitCpu(500_000_000)));
        for text in ["", "512", "0.5", "-1G", "1,5G", "M", "99999999999G"] {
            assert!(Hotfix::memory(text).is_err(), "{text}");
        }
        for text in ["", ".", "500m", "0,5", "0.001", "-1", "2000"] {
            assert!(Hotfix::cpu(text).is_err(), "{text}");
        }
    }

    #[test]
    fn no_error_repeats_a_value() {
        assert_eq!(
            Hotfix::variable("A=b=c "),
            Ok(Hotfix::SetVariable { name: "A".into(), value: Redacted::new("b=c ") })
        );
        for text in ["hunter2", "=hunter2", "A = hunter2", &format!("A={}", "hunter2".repeat(20_000))] {
            assert!(!Hotfix::variable(text).unwrap_err().contains("hunter2"));
        }
    }
}
