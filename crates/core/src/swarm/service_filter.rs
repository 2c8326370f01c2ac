//! The filters of `docker service ls`, as `pinnace refresh --filter`, Shepherd and Gantry use them.

use std::str::FromStr;

use super::safety_labels::GANTRY_EXCLUDED;
use super::{Service, ServiceMode};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServiceFilter {
    /// Matches a service label by its key and, if one is given, by its value.
    Label(String, Option<String>),
    /// Matches the beginning of the service's name.
    Name(String),
    Id(String),
    Mode(&'static str),
}

const MODES: [&str; 4] = ["replicated", "global", "replicated-job", "global-job"];

impl FromStr for ServiceFilter {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.split_once('=').filter(|(_, value)| !value.is_empty() && !value.starts_with('=')) {
            Some(("label", label)) => Ok(match label.split_once('=') {
                Some((key, value)) => Self::Label(key.to_owned(), Some(value.to_owned())),
                None => Self::Label(label.to_owned(), None),
            }),
            Some(("name", name)) => Ok(Self::Name(name.to_owned())),
            Some(("id", id)) => Ok(Self::Id(id.to_owned())),
            Some(("mode", mode)) => {
                let known = MODES.into_iter().find(|known| *known == mode);
                known.map(Self::Mode).ok_or("the modes are replicated, global, replicated-job and global-job")
            }
            _ => Err("write label=KEY, label=KEY=VALUE, name=PREFIX, id=PREFIX or mode=MODE"),
        }
    }
}

impl ServiceFilter {
    fn matches(&self, service: &Service) -> bool {
        match self {
            Self::Label(key, value) => {
                service.labels.get(key).is_some_and(|own| value.as_ref().is_none_or(|value| own == value))
            }
            Self::Name(prefix) => service.name.starts_with(prefix),
            Self::Id(prefix) => service.id.starts_with(prefix),
            Self::Mode(mode) => {
                let own = match service.mode {
                    ServiceMode::Global => "global",
                    ServiceMode::GlobalJob => "global-job",
                    _ if service.mode.is_job() => "replicated-job",
                    _ => "replicated",
                };
                own == *mode
            }
        }
    }

    /// True if a service passes the filters. As in Docker, the service has to match every label filter, and at least
    /// one filter of each other kind.
    pub fn select(filters: &[Self], service: &Service) -> bool {
        filters.iter().all(|filter| {
            let is_alternative = |other: &&Self| {
                !matches!(filter, Self::Label(..)) && std::mem::discriminant(*other) == std::mem::discriminant(filter)
            };
            filter.matches(service) || filters.iter().filter(is_alternative).any(|other| other.matches(service))
        })
    }
}

/// The services that Shepherd or Gantry is configured to update.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UpdaterScope {
    filters: Vec<ServiceFilter>,
    excluded_names: Vec<String>,
    /// The filters from `GANTRY_SERVICES_EXCLUDED_FILTERS`. `None` means Gantry's default, which excludes services by a
    /// label.
    excluded_filters: Option<Vec<ServiceFilter>>,
}

impl UpdaterScope {
    /// Reads the updater's environment variables (`NAME=value`). Returns `None` if no variable selects or excludes
    /// services.
    pub fn read<'a>(variables: impl Iterator<Item = &'a str>) -> Option<Box<Self>> {
        let mut scope = Self::default();
        for (name, value) in variables.filter_map(|entry| entry.split_once('=')) {
            let filters = || value.split_whitespace().filter_map(|word| word.parse().ok());
            match name {
                "FILTER_SERVICES" | "GANTRY_SERVICES_FILTERS" => scope.filters.extend(filters()),
                "IGNORELIST_SERVICES" | "BLACKLIST_SERVICES" | "GANTRY_SERVICES_EXCLUDED" => {
                    scope.excluded_names.extend(value.split_whitespace().map(str::to_owned));
                }
                "GANTRY_SERVICES_EXCLUDED_FILTERS" => scope.excluded_filters = Some(filters().collect()),
                _ => {}
            }
        }
        (scope != Self::default()).then(|| Box::new(scope))
    }

    pub(crate) fn covers(&self, service: &Service, is_gantry: bool) -> bool {
        let is_excluded = match &self.excluded_filters {
            Some(filters) => !filters.is_empty() && ServiceFilter::select(filters, service),
            None => is_gantry && service.label(GANTRY_EXCLUDED) == Some("true"),
        };
        ServiceFilter::select(&self.filters, service) && !is_excluded && !self.excluded_names.contains(&service.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    fn service() -> Service {
        let mut service = sample::service("shop_web", "r.io/web:1");
        service
            .labels
            .extend([("tier", "a=b"), (GANTRY_EXCLUDED, "true")].map(|(key, value)| (key.into(), value.into())));
        service
    }

    #[test]
    fn filters_combine_as_in_docker() {
        for (filters, is_selected) in [
            ("", true),
            ("label=tier", true),
            ("label=tier=a=b", true),
            ("label=tier=a", false),
            ("label=tier label=other", false),
            ("name=blog name=shop", true),
            ("name=web", false),
            ("name=shop mode=global", false),
            ("mode=global mode=replicated", true),
        ] {
            let parsed: Vec<ServiceFilter> = filters.split_whitespace().map(|word| word.parse().unwrap()).collect();
            assert_eq!(ServiceFilter::select(&parsed, &service()), is_selected, "{filters}");
        }
        for wrong in ["tier", "label=", "label==a", "labels=a", "mode=job"] {
            assert!(wrong.parse::<ServiceFilter>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn an_updater_covers_only_what_its_variables_choose() {
        for (variable, is_gantry, is_covered) in [
            ("SLEEP_TIME=5m", false, true),
            ("FILTER_SERVICES=label=tier", false, true),
            ("FILTER_SERVICES=label=auto", false, false),
            ("IGNORELIST_SERVICES=shepherd shop_web", false, false),
            ("IGNORELIST_SERVICES=shop", false, true),
            ("GANTRY_SLEEP_SECONDS=60", true, false),
            ("GANTRY_SERVICES_EXCLUDED_FILTERS=", true, true),
            ("GANTRY_SERVICES_EXCLUDED_FILTERS=name=shop", true, false),
        ] {
            let scope = UpdaterScope::read([variable].into_iter()).unwrap_or_default();
            assert_eq!(scope.covers(&service(), is_gantry), is_covered, "{variable}");
        }
    }
}
